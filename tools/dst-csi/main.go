// SPDX-License-Identifier: GPL-2.0

// dst-csi is the CSI driver of DST for Kubernetes. See docs/user/kubernetes.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"time"

	"github.com/go-logr/logr"
	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"dst.internal/csi/agent"
	"dst.internal/csi/api"
	"dst.internal/csi/control"
	"dst.internal/csi/dstctl"
	"dst.internal/csi/rpc"
)

const usage = `usage: dst-csi COMMAND [OPTION]...
  agent       makes the copies of this machine, and stages volumes. One runs on each machine
  controller  places volumes, and replaces the pods of lost machines
  recover     makes all claims again from the disks, after a loss of etcd
  version     prints the version
'dst-csi COMMAND --help' lists the options. $KUBECONFIG names another cluster than that of its pod.
`

func main() {
	commands := map[string]func(context.Context, *flag.FlagSet) error{
		"agent": runAgent, "controller": runController, "recover": runRecover,
		"version": func(context.Context, *flag.FlagSet) error { _, err := fmt.Println(rpc.Version); return err },
	}
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	logger := logr.FromSlogHandler(slog.Default().Handler())
	log.SetLogger(logger)
	klog.SetLogger(logger)
	if err := commands[os.Args[1]](signals.SetupSignalHandler(), flag.NewFlagSet(os.Args[1], flag.ExitOnError)); err != nil {
		fmt.Fprintln(os.Stderr, "dst-csi:", err)
		os.Exit(1)
	}
}

// parse reads the options, and returns the configuration of the API server's client.
func parse(flags *flag.FlagSet) (*rest.Config, error) {
	_ = flags.Parse(os.Args[2:])
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unknown argument %q. See 'dst-csi %s --help'", flags.Arg(0), flags.Name())
	}
	// Detect dead HTTP/2 connections quickly, so that the client reconnects soon after a link is back.
	for name, seconds := range map[string]string{"HTTP2_READ_IDLE_TIMEOUT_SECONDS": "3", "HTTP2_PING_TIMEOUT_SECONDS": "3"} {
		if os.Getenv(name) == "" {
			os.Setenv(name, seconds)
		}
	}
	return config.GetConfig()
}

func runAgent(ctx context.Context, flags *flag.FlagSet) error {
	var c agent.Config
	flags.StringVar(&c.Machine, "machine", "", "the name of this Node")
	flags.StringVar(&c.Namespace, "namespace", "dst", "the namespace of the driver")
	flags.StringVar(&c.Socket, "socket", "/csi/csi.sock", "where to serve CSI")
	flags.StringVar(&c.Secret, "secret", "/key", "where the Secret with the key is mounted")
	flags.StringVar(&c.Host.Root, "host", "/", "where the root of the machine is mounted")
	flags.StringVar(&c.Host.Cgroup, "cgroup", "", "a cgroup of the machine for dstctl, so that the end of the pod does not kill LVM")
	address := flags.String("metrics", "0", "serve /metrics/dst at this address")
	onlyPrepare := flags.Bool("prepare", false, "only load the module and the key")
	cluster, err := parse(flags)
	if err == nil && c.Machine == "" {
		err = errors.New("missing option --machine")
	}
	if err == nil {
		err = agent.Prepare(&c)
	}
	if err != nil || *onlyPrepare {
		return err
	}
	if api.Witnesses, err = dstctl.Witnesses(api.MaxCopies); err != nil {
		return err
	}
	mgr, err := manager.New(cluster, manager.Options{Scheme: api.Scheme(), Metrics: metrics.Options{BindAddress: *address}})
	if err != nil {
		return err
	}
	a, err := agent.Add(mgr, c)
	if err != nil {
		return err
	}
	ended := make(chan error, 2)
	go func() { ended <- a.Serve(ctx) }()
	go func() { ended <- mgr.Start(ctx) }()
	return <-ended
}

func runController(ctx context.Context, flags *flag.FlagSet) error {
	var c control.Config
	flags.StringVar(&c.Namespace, "namespace", "dst", "the namespace of the driver")
	flags.StringVar(&c.Socket, "socket", "/csi/csi.sock", "where to serve CSI")
	flags.DurationVar(&c.RebuildAfter, "rebuild-after", 10*time.Minute, "rebuild a copy that has not worked for so long")
	flags.StringVar(&c.Format, "format", "1.0", "each volume gets the newest format of this release, once all machines run it")
	flags.StringVar(&c.Secret, "secret", "", "generate a key in this Secret, if it has none (default: a person provides the key)")
	flags.StringVar(&c.Deployment, "deployment", "", "its own; owns the pods that hold up drains (default: there are none)")
	address := flags.String("metrics", "0", "serve /metrics/dst at this address")
	cluster, err := parse(flags)
	if err != nil {
		return err
	}
	if !regexp.MustCompile(`^1\.[0-9]{1,3}$`).MatchString(c.Format) {
		return fmt.Errorf("--format: %q is not a format such as 1.0", c.Format)
	}
	if c.RebuildAfter < time.Minute {
		return fmt.Errorf("--rebuild-after: %v is less than a reboot takes. Give 1m or more", c.RebuildAfter)
	}
	if api.Witnesses, err = dstctl.Witnesses(api.MaxCopies); err != nil {
		return err
	}
	own := cache.ByObject{Namespaces: map[string]cache.Config{c.Namespace: {}}}
	mgr, err := manager.New(cluster, manager.Options{
		Scheme: api.Scheme(), Metrics: metrics.Options{BindAddress: *address},
		Cache: cache.Options{DefaultTransform: cache.TransformStripManagedFields(), ByObject: map[client.Object]cache.ByObject{
			&coordination.Lease{}: own, &core.Pod{}: own, &policy.PodDisruptionBudget{}: own}},
	})
	if err == nil {
		err = control.Add(mgr, c)
	}
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}

func runRecover(ctx context.Context, flags *flag.FlagSet) error {
	cluster, err := parse(flags)
	if err != nil {
		return err
	}
	c, err := client.New(cluster, client.Options{Scheme: api.Scheme()})
	if err != nil {
		return err
	}
	return control.Recover(ctx, c, os.Stdout)
}
