// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

const (
	keyFile = "/etc/dst/keys/kubernetes"
	keyStep = 10 * time.Second // an agent looks at the Secret so often
)

// setKey gives the chart a new key, or lets the controller generate one in a new Secret. It returns the secret.
func (e *test) setKey(generated bool) string {
	if generated {
		return e.sh("kubectl -n dst delete secret dst-key > /dev/null; mount_secret %s; cat %[1]s/default", run+"secret")
	}
	return e.sh("mount_secret %s --set key=$(openssl rand -hex 32); cat %[1]s/key", run+"secret")
}

// reports waits until the DstMachine of each of these machines passes a check.
func (e *test) reports(names []string, check func(api.MachineStatus) bool) {
	e.Helper()
	for _, name := range names {
		e.retry(9*keyStep, func() error {
			var m api.DstMachine
			if err := kube.Get(ctx, client.ObjectKey{Name: name}, &m); err != nil || !check(m.Status) {
				return fmt.Errorf("%s reports %+v: %v", name, m.Status, err)
			}
			return nil
		})
	}
}

func (e *test) checksumOn(machine string) string {
	return e.sh(`on %s dstctl key load --json | jq -r '.[] | select(.name == "kubernetes").checksum'`, machine)
}

// endsWith waits until these machines have this secret alone.
func (e *test) endsWith(names []string, secret string) {
	e.Helper()
	e.until(9*keyStep, "the old key is gone", func() bool { return e.sh("on %s cat %s", names[0], keyFile) == secret })
	sum := e.checksumOn(names[0])
	e.reports(names, func(s api.MachineStatus) bool { return s.Key == sum && s.NewKey == "" && s.Problem == "" })
}

// probe opens an export from a machine without an agent. It returns the error, or "opened".
func (e *test) probe(address, secret string) string {
	return e.sh(`on n6 sh -ec 'umask 077; mkdir -p /etc/dst/keys; echo %s > %s; dstctl key load' > /dev/null
		on n6 dstctl volume create thief --raw --read-only '%s' 2>&1 > /dev/null || exit 0
		on n6 dstctl volume stop thief > /dev/null; echo opened`, secret, keyFile, address)
}

func (e *test) answers(address, secret, text string) {
	e.Helper()
	if got := e.probe(address, secret); !strings.Contains(got, text) {
		e.Fatalf("%s: got %q, wanted %q", address, got, text)
	}
}

func TestKeyIsNeeded(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "block"})
	clone := e.provision(claim{name: "clone", fs: "block", source: e.snapshot(c, "one")})
	secret := e.sh("cat %ssecret/key", run)
	for _, c := range []*claim{c, clone} {
		for _, machine := range e.shows(c, "healthy", time.Minute) {
			address := e.volume(c).Status.Copies[machine].Address
			e.answers(strings.TrimSuffix(address, "?key=kubernetes"), secret, "requires a key")
			e.answers(address, strings.Repeat("0", 64), "differs from")
			e.answers(address, secret, "opened")
		}
	}
}

func TestKeyIsReplaced(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "block"})
	s := e.use(c, "n5")
	w, old, sum := e.write(s), e.sh("cat %ssecret/key", run), e.checksumOn("n1")
	// A Secret that was generated anew changes nothing.
	e.setKey(true)
	e.reports(machines, func(s api.MachineStatus) bool {
		return s.Key == sum && s.NewKey == "" && strings.Contains(s.Problem, "helm upgrade")
	})
	// The others wait for the volume's user, whose agent is down.
	kill("n5")
	secret := e.setKey(false)
	waits := func(s api.MachineStatus) bool { return s.Key == sum && s.NewKey != "" && s.Problem == "" }
	e.reports(machines[:4], waits)
	time.Sleep(keyStep * 3 / 2)
	e.reports(machines[:4], waits)
	start("n5")
	e.endsWith(machines, secret)
	e.goesOn(w)
	replicas := e.shows(c, "healthy", time.Minute)
	longest := time.Duration(w.longest.Load())
	if t.Log("the longest write took", longest); e.end(w) != nil || longest > 5*time.Second {
		t.Fatal("a write has failed, or has waited too long")
	}
	s.leave(e)
	for _, machine := range replicas {
		e.answers(e.volume(c).Status.Copies[machine].Address, old, "differs from")
	}
	e.has(e.use(c, "n1"), w.acked.Load())
}

// Argo CD renders the chart again at each sync, and a later "helm upgrade" may omit the key.
func TestKeyOutlastsTheChart(t *testing.T) {
	e := begin(t)
	render := "helm template dst /x/bin/chart --kube-version 1.34.0"
	if first := e.sh("%s", render); first != e.sh("%s", render) {
		t.Fatal("two renderings differ")
	}
	secret := e.sh("cat %ssecret/key", run)
	time.Sleep(keyStep * 3 / 2)
	defer e.sh("mount_secret %s --set key=%s", run+"secret", secret)
	if kept := e.sh("mount_secret %s; cd %[1]s; ls; cat default", run+"secret"); kept != "default\n"+secret {
		t.Fatal("the Secret has", kept)
	}
	time.Sleep(keyStep * 3 / 2)
	e.endsWith(machines, secret)
}

// These are the rights that the guide names.
func TestRights(t *testing.T) {
	e := begin(t)
	for request, answer := range map[string]string{
		"agent get secret/dst-key -n dst": "no", "agent update dstvolumes": "no", "agent create pods -n dst": "no",
		"controller get secret/dst-key -n dst": "yes", "controller get secret/other -n dst": "no", "controller list secrets -A": "no",
		"controller create pods -n dst": "yes", "controller create pods -n default": "no", "controller delete pods -A": "yes",
	} {
		if got := e.sh("kubectl auth can-i --as system:serviceaccount:dst:dst-%s 2> /dev/null || :", request); got != answer {
			t.Errorf("%s: %s", request, got)
		}
	}
}

func TestKeyReachesLateMachines(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "block"})
	w := e.write(e.use(c, "n1"))
	away := e.shows(c, "healthy", time.Minute)[1]
	e.sh("echo nonsense > %ssecret/key", run)
	e.reports(machines, func(s api.MachineStatus) bool { return s.Key != "" && strings.Contains(s.Problem, "64 hexadecimal") })
	e.powerOff(away)
	secret := e.setKey(false)
	// n5 is installed anew.
	kill("n5")
	e.sh("on n5 rm %s", keyFile)
	start("n5")
	e.reports([]string{"n5"}, func(s api.MachineStatus) bool { return strings.Contains(s.Problem, "Start the agent of "+away) })
	e.sh("kubectl delete dstmachine %s", away)
	e.endsWith(slices.DeleteFunc(slices.Clone(machines), func(name string) bool { return name == away }), secret)
	e.goesOn(w)
	e.restore()
	e.endsWith(machines, secret)
	e.shows(c, "healthy", 2*time.Minute)
	e.must(e.end(w))
}
