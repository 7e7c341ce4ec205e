// SPDX-License-Identifier: GPL-2.0

//go:build machines

// Package test has the tests that selftests/kubernetes/virtual runs. n1 to n4 have pools, n5 has none.
// n6 is not in the cluster.
package test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"dst.internal/csi/api"
)

const (
	run          = "/var/tmp/run/"
	controller   = "controller"
	rebuildAfter = 90 * time.Second
	mib          = 1 << 20
)

var (
	machines     = []string{"n1", "n2", "n3", "n4", "n5"}
	volumeFormat = "1.0"
	driver       = today.driver
	ctx          = context.Background()
	kube         client.Client
	processes    = map[string]*exec.Cmd{}
	conns        = map[string]*grpc.ClientConn{}
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	api.Witnesses = []int{1: 0, 2: 1, 3: 0} // what the tests expect of dstctl
	var err error
	if kube, err = client.New(config.GetConfigOrDie(), client.Options{Scheme: api.Scheme()}); err != nil {
		panic(err)
	}
	for _, name := range append(machines, controller) {
		conns[name], _ = grpc.NewClient("unix://"+socket(name), grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second / 10, MaxDelay: time.Second / 10}}))
	}
	m.Run()
	kill(append(machines, controller)...)
}

func socket(name string) string { return "/tmp/" + name + ".sock" }

func pidOf(machine string) string {
	pid, _ := os.ReadFile("/var/tmp/machines/" + machine + ".pid")
	return strings.TrimSpace(string(pid))
}

// start runs the agent of a machine, or the controller, unless that runs.
func start(name string) {
	if processes[name] != nil {
		return
	}
	cmd, role := exec.Command(driver, "controller", "--deployment=dst-controller", "--metrics=127.0.0.1:9475",
		"--rebuild-after="+rebuildAfter.String(), "--format="+volumeFormat, "--secret=dst-key"), controller
	if name != controller {
		cmd, role = exec.Command("nsenter", "-t", pidOf(name), "-m", "-u", "-n", driver, "agent", "--machine="+name, "--metrics=:9473",
			"--secret="+run+"secret"), "agent"
	}
	cmd.Args = append(cmd.Args, "--socket="+socket(name))
	cmd.Env = append(os.Environ(), "KUBECONFIG="+run+role+".json", "PATH="+run+"image:"+os.Getenv("PATH"), "LD_LIBRARY_PATH="+run+"image")
	logFile, _ := os.OpenFile(run+name+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	defer logFile.Close()
	cmd.Stdout, cmd.Stderr = logFile, logFile
	if err := cmd.Start(); err != nil {
		panic(err)
	}
	processes[name] = cmd
}

func kill(names ...string) {
	for _, name := range names {
		if cmd := processes[name]; cmd != nil {
			_ = cmd.Process.Signal(syscall.SIGKILL)
			_ = cmd.Wait()
			delete(processes, name)
		}
	}
}

func shell(format string, args ...any) (string, error) {
	out, err := exec.Command("bash", "-ec", ". /x/tests/machines.bash; "+fmt.Sprintf(format, args...)).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", fmt.Sprintf(format, args...), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// test is one test. It begins and ends with all machines working, and without volumes.
type test struct {
	*testing.T
}

func begin(t *testing.T) *test {
	e := &test{t}
	e.restore()
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := shell("date; kubectl get dstmachines,dstvolumes | head -n 30; kubectl get dstvolumes,dstsnapshots -o json | jq -c '.items[].status | del(.copies, .shown)' | head -n 8\n"+
				"for log in %s{n?,controller}.log; do echo $log; grep -v -e Starting -e lease -e controller-runtime/ $log | tail -n 4 | cut -c -250; done", run)
			t.Log(out)
		}
		e.restore()
		e.clear()
	})
	return e
}

func (e *test) restore() {
	e.sh("mend")
	for i, name := range machines {
		node := &core.Node{Name: name, Labels: map[string]string{core.LabelTopologyZone: fmt.Sprint(i % 3)}}
		e.must(client.IgnoreAlreadyExists(kube.Create(ctx, node)))
		e.patchNode(name, `{"metadata": {"annotations": null}, "spec": {"unschedulable": null, "taints": null}}`)
		start(name)
	}
	start(controller)
	e.until(time.Minute, "the controller hears all machines", func() bool {
		text := metrics("127.0.0.1:9475")
		var all api.DstMachineList
		return kube.List(ctx, &all) == nil && len(all.Items) == len(machines) &&
			!slices.ContainsFunc(all.Items, func(m api.DstMachine) bool {
				return strings.Contains(m.Status.Problem, "reach") || m.Status.Unreachable != nil
			}) && !slices.ContainsFunc(machines, func(name string) bool {
			return !strings.Contains(text, fmt.Sprintf("dst_csi_machine_away{machine=%q} 0", name))
		})
	})
}

// clear deletes all, and checks that nothing is left in the pools and in the kernel.
func (e *test) clear() {
	for len(stages) > 0 {
		stages[0].leave(e)
	}
	var volumes api.DstVolumeList
	var snapshots api.DstSnapshotList
	e.must(kube.List(ctx, &volumes))
	// At once, as the provisioner does. The calls below wait, and report errors.
	var deletions sync.WaitGroup
	for _, v := range volumes.Items {
		deletions.Go(func() { _, _ = control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: v.Name}) })
	}
	deletions.Wait()
	for _, v := range volumes.Items {
		e.retry(2*time.Minute+time.Duration(len(volumes.Items))*5*time.Second, func() error {
			_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: v.Name})
			return err
		})
	}
	e.must(kube.List(ctx, &snapshots))
	for _, s := range snapshots.Items {
		e.retry(time.Minute, func() error {
			_, err := control().DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: s.Name})
			return err
		})
	}
	for _, kind := range []client.Object{&core.Pod{}, &core.PersistentVolumeClaim{}, &core.Event{}, &core.PersistentVolume{}} {
		e.must(kube.DeleteAllOf(ctx, kind, client.InNamespace("default"), client.GracePeriodSeconds(0)))
	}
	e.retry(time.Minute, func() error {
		left := e.sh(`for m in n1 n2 n3 n4 n5; do on $m dstctl volume list --json | jq -r '.[].name'; on $m ls /run/dst-csi; done
			for m in n1 n2 n3 n4; do on $m test ! -e /etc/dst/pool.json || on $m dstctl pool show --json | jq -r '(.copies + .snapshots)[].name'; done`)
		if e.must(kube.List(ctx, &volumes)); left != "" || len(volumes.Items) > 0 {
			return fmt.Errorf("%d objects are left, and on the machines: %s", len(volumes.Items), left)
		}
		return nil
	})
}

func (e *test) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *test) sh(format string, args ...any) string {
	e.Helper()
	out, err := shell(format, args...)
	e.must(err)
	return out
}

// retry calls try until it succeeds.
func (e *test) retry(limit time.Duration, try func() error) {
	e.Helper()
	for end, pause := time.Now().Add(limit), time.Second/5; ; pause = min(pause*5/4, time.Second) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			e.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(pause)
	}
}

func (e *test) until(limit time.Duration, what string, done func() bool) {
	e.Helper()
	e.retry(limit, func() error {
		if done() {
			return nil
		}
		return fmt.Errorf("not true: %s", what)
	})
}

func (e *test) patchNode(name, patch string) {
	e.Helper()
	e.must(kube.Patch(ctx, &core.Node{Name: name}, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func (e *test) isTainted(name string) bool {
	node := new(core.Node)
	e.must(kube.Get(ctx, client.ObjectKey{Name: name}, node))
	return slices.ContainsFunc(node.Spec.Taints, func(t core.Taint) bool { return t.Key == api.FencedTaint })
}

// hasEvent waits for an Event about an object that has this text.
func (e *test) hasEvent(object, text string) {
	e.Helper()
	e.until(20*time.Second, "an Event about "+object+" says "+text, func() bool {
		var events core.EventList
		e.must(kube.List(ctx, &events, client.MatchingFields{"involvedObject.name": object}))
		return slices.ContainsFunc(events.Items, func(event core.Event) bool { return strings.Contains(event.Message, text) })
	})
}

// powerOff ends a machine without a word. Its users are left with dead files.
func (e *test) powerOff(name string) {
	e.sh("cut_off all %s", name)
	kill(name)
	e.sh("lose_power %s", name)
	// The module forgets its keys.
	e.sh(`on %s sh -ec 'cd /etc/dst; mv keys saved; dstctl key load; mv saved keys'`, name)
}
