// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

func (e *test) hasAgentLabel(machine string) bool {
	node := new(core.Node)
	e.must(kube.Get(ctx, client.ObjectKey{Name: machine}, node))
	return node.Labels[api.AgentKey] == "true"
}

func TestPodsStayNearAnAgent(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	reply, err := control().CreateVolume(ctx, &csi.CreateVolumeRequest{Name: "pvc-a", VolumeCapabilities: []*csi.VolumeCapability{c.capability()}})
	if e.must(err); reply.Volume.AccessibleTopology[0].Segments[api.AgentKey] != "true" {
		t.Fatal("the volume has the topology", reply.Volume.AccessibleTopology)
	}
	// No kubelet sets the label here, and a new controller first watches the Leases for 8 s.
	e.until(15*time.Second, "the label comes", func() bool { return e.hasAgentLabel("n5") })
	kill("n5")
	e.until(45*time.Second, "the label goes", func() bool { return !e.hasAgentLabel("n5") })
	start("n5")
	e.until(15*time.Second, "the label returns", func() bool { return e.hasAgentLabel("n5") })
}

func (e *test) hasNoWarning() {
	e.Helper()
	var events core.EventList
	if e.must(kube.List(ctx, &events, client.InNamespace("default"), client.MatchingFields{"type": "Warning"})); len(events.Items) > 0 {
		e.Fatal("a warning:", events.Items[0].Message)
	}
}

func TestAgentRestartsAreQuiet(t *testing.T) {
	e := begin(t)
	claims := []*claim{e.provision(claim{name: "remote"}), e.provision(claim{name: "local"}), e.provision(claim{name: "idle"})}
	remote, local := e.write(e.use(claims[0], "n5")), e.write(e.use(claims[1], "n1"))
	e.shows(claims[2], "healthy", time.Minute)
	kill("n1")
	time.Sleep(30 * time.Second)
	e.hasNoWarning()
	// The agent can't pull its image. The copies of volumes that run stay where they are.
	time.Sleep(rebuildAfter)
	e.hasEvent("local", "no word from n1")
	e.shows(claims[0], "healthy", time.Second)
	start("n1")
	for _, c := range claims[:2] {
		if e.shows(c, "healthy", time.Minute); !e.volume(c).Wants("n1") {
			t.Fatal("a copy in sync was replaced:", e.volume(c).Status.Shown.Replicas)
		}
	}
	e.must(e.end(remote))
	e.must(e.end(local))
}

func TestPauseOfTheAPIServer(t *testing.T) {
	e := begin(t)
	idle := e.provision(claim{name: "idle"})
	e.shows(idle, "healthy", time.Minute)
	e.sh("kill -STOP $(< %skube-apiserver.pid); sleep 90; kill -CONT $(< %[1]skube-apiserver.pid); sleep 30", run)
	e.hasNoWarning()
	e.failsOver("n1", "n2", 70*time.Second, func() {
		e.sh("kill -STOP $(< %skube-apiserver.pid); sleep 40; kill -CONT $(< %[1]skube-apiserver.pid); cut_off all n1", run)
	})
}

// apiRequests returns the number of requests so far whose labels match a regular expression.
func (e *test) apiRequests(pattern string) (all int) {
	_, err := fmt.Sscan(e.sh(`kubectl get --raw /metrics | awk '/^apiserver_request_total.*%s/ { n += $NF } END { print n + 0 }'`, pattern), &all)
	e.must(err)
	return all
}

// idleLoad returns the requests of one minute for the driver's objects.
func (e *test) idleLoad() int {
	const own = `group="dst.internal".*verb="[^W]`
	before := e.apiRequests(own)
	time.Sleep(time.Minute)
	return e.apiRequests(own) - before
}

func TestTwoHundredClaims(t *testing.T) {
	const count, workers = 200, 100 // those of the provisioner
	e := begin(t)
	for _, name := range machines[:4] {
		e.replacePool(name, "loop_disk $m 4G")
	}
	// To delete the claims one by one would take as long as to make them.
	t.Cleanup(func() {
		for len(stages) > 0 {
			stages[0].leave(e)
		}
		kill(machines...)
		e.must(kube.DeleteAllOf(ctx, &api.DstVolume{}))
		e.sh("for m in n1 n2 n3 n4; do remove_disk $m; on $m rm /etc/dst/pool.json; done")
	})
	e.sh("for m in n1 n2 n3 n4; do make_pool $m --overcommit 100; done")
	e.reports(machines[:4], func(s api.MachineStatus) bool { return s.Free > 300<<30 })
	const lists = `resource="dstvolumes".*verb="LIST"`
	began, listed := time.Now(), e.apiRequests(lists)
	claims, free := make([]*claim, count), make(chan bool, workers)
	var all sync.WaitGroup
	for n := range claims {
		claims[n] = &claim{name: fmt.Sprint("a", n), fs: "block", size: 1 << 30, near: machines[n%4]}
		all.Go(func() {
			for err := status.Error(codes.Aborted, ""); err != nil && !t.Failed(); {
				free <- true
				if err = claims[n].create(); err != nil && (status.Code(err) != codes.Aborted || time.Since(began) > time.Hour) {
					t.Error(claims[n].name, err)
				}
				<-free
			}
		})
	}
	all.Wait()
	t.Logf("figure: %d claims at once\t%.0f s", count, time.Since(began).Seconds())
	if listed = e.apiRequests(lists) - listed; listed > count*3/2 || t.Failed() {
		t.Fatal(listed, "lists of DstVolumes")
	}
	for n, c := range claims[:40] {
		e.use(c, machines[n%5])
	}
	e.until(time.Minute, "all are healthy", func() bool {
		return strings.Count(metrics("127.0.0.1:9475"), `health="healthy"} 1`) == count
	})
	time.Sleep(30 * time.Second)
	load := e.idleLoad()
	if t.Logf("figure: requests for the driver's objects in an idle minute\t%d", load); load > 10 {
		t.Fatal("the idle load grows with the claims")
	}
}

// The module only pretends to be a later release. selftests/system/upgrade has two real builds.
func TestFormatIsUpgraded(t *testing.T) {
	e := begin(t)
	t.Cleanup(func() {
		e.restore()
		e.clear()
		volumeFormat = "1.0"
		kill(controller)
		e.sh("echo 0 | tee /sys/kernel/debug/dst/{releases,format}; for m in n1 n2 n3 n4 n5; do on $m umount /sys/module/dstblk/version || :; done")
		e.restore()
	})
	claims := []*claim{e.provision(claim{name: "used"}), e.provision(claim{name: "idle"}), e.provision(claim{name: "shared", fs: "shared"})}
	w := e.write(e.use(claims[0], "n5"))
	haveFormat := func(format string) bool {
		return e.sh("kubectl get dstvolumes -o jsonpath='{.items[*].status.report.format}' | xargs -n1 | sort -u") == format
	}
	upgradeHosts := func(names ...string) {
		e.sh("pretend_release 2 %s", strings.Join(names, " "))
		e.reports(names, func(s api.MachineStatus) bool { return api.MinorRelease(s.Version) == "1.2" })
	}
	// The exports name their release when a session begins.
	upgradeHosts(machines[:4]...)
	for _, name := range machines[:4] {
		e.powerOff(name)
		e.restore()
		for _, c := range claims {
			e.shows(c, "healthy", 2*time.Minute)
		}
	}
	claims = append(claims, e.provision(claim{name: "new"}))
	volumeFormat = "1.2"
	kill(controller)
	e.restore()
	claims = append(claims, e.provision(claim{name: "newer"}))
	if time.Sleep(20 * time.Second); !haveFormat("1.0") {
		t.Fatal("a volume has a format that n5 can't run")
	}
	upgradeHosts("n5")
	e.until(2*time.Minute, "all volumes are upgraded", func() bool { return haveFormat("1.2") })
	for _, c := range claims {
		e.shows(c, "healthy", time.Minute)
	}
	e.goesOn(w)
	e.must(e.end(w))
}
