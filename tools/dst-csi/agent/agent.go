// SPDX-License-Identifier: GPL-2.0

// Package agent is the role of the driver on each machine. It makes the copies, stages volumes,
// fences those of lost machines, and does the work of a primary. It is not in the data path.
package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
	"dst.internal/csi/rpc"
)

// Config has the settings of an agent.
type Config struct {
	Machine   string // the name of its Node
	Namespace string // of its Lease
	Socket    string // for CSI
	Secret    string // the folder with the entries of the Secret dst-key
	Host      dstctl.Host
}

// Agent is the agent of one machine.
type Agent struct {
	Config
	client client.Client // reads from a cache
	fresh  client.Reader // reads from the API server
	wake   chan event.GenericEvent

	renewed atomic.Pointer[time.Time] // when the Lease was last renewed
	key     atomic.Pointer[keyState]

	poolMu  sync.Mutex // one reader of LVM at a time, so that no old result wins
	pool    *dstctl.Pool
	poolErr error

	volumes   sync.Map // of *volume, by name
	snapshots sync.Map // of backoff, by name
}

// volume is what an agent remembers of a volume. None of it must survive a restart.
type volume struct {
	name string
	lock chan struct{} // holds a value while someone works on the volume

	exported     bool      // its copy was exported by this process
	reachedSince time.Time // claims have reached a quorum since then,
	reachedLast  time.Time // and last then
	seed         string    // the node that has led to the volume last
	servedLast   time.Time // when it last had a quorum here
	seen         string    // what the last report was made from
	reportedAt   time.Time
	report       *api.Report
}

const (
	workers   = 64 // so that many volumes are fenced as fast as one
	stageRoot = "/run/dst-csi"
)

// lock waits until nobody else works on a volume. The caller must call unlock.
func (a *Agent) lock(ctx context.Context, name string) (*volume, error) {
	entry, _ := a.volumes.LoadOrStore(name, &volume{name: name, lock: make(chan struct{}, 1)})
	vol := entry.(*volume)
	select {
	case vol.lock <- struct{}{}:
		return vol, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (vol *volume) unlock() { <-vol.lock }

// Add makes the manager run an agent. Prepare must have succeeded.
func Add(mgr manager.Manager, config Config) (*Agent, error) {
	a := &Agent{Config: config, client: mgr.GetClient(), fresh: mgr.GetAPIReader(),
		wake: make(chan event.GenericEvent, 1024)}
	a.renewed.Store(new(time.Now()))
	key, err := a.syncKey(nil, nil)
	if err != nil {
		return nil, err
	}
	a.key.Store(key)
	if err := os.MkdirAll(a.Host.Path(stageRoot), 0o700); err != nil {
		return nil, err
	}
	options := func() controller.Options {
		return controller.Options{MaxConcurrentReconciles: workers,
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Second/4, 10*time.Second)}
	}
	return a, errors.Join(
		builder.ControllerManagedBy(mgr).For(&api.DstVolume{}).WithOptions(options()).
			WatchesRawSource(source.Channel(a.wake, &handler.EnqueueRequestForObject{})).
			Complete(reconcile.Func(a.reconcileVolume)),
		builder.ControllerManagedBy(mgr).For(&api.DstSnapshot{}).WithOptions(options()).
			Complete(reconcile.Func(a.reconcileSnapshot)),
		mgr.Add(manager.RunnableFunc(a.renewLease)),
		mgr.Add(manager.RunnableFunc(a.watchPool)),
		mgr.AddMetricsServerExtraHandler("/metrics/dst", a))
}

// Serve serves CSI until ctx ends. Unmounts work without the API server.
func (a *Agent) Serve(ctx context.Context) error {
	return rpc.Serve(ctx, a.Socket, func(s *grpc.Server) { csi.RegisterNodeServer(s, newNodeServer(a)) })
}

// look makes the agent look at a volume soon.
func (a *Agent) look(name string) {
	v := &api.DstVolume{}
	v.Name = name
	select {
	case a.wake <- event.GenericEvent{Object: v}:
	default:
		slog.Warn("too many volumes wait", "volume", name)
	}
}

// A file in the host's /run says that a volume is staged, and has the token. It outlasts the agent,
// but not a reboot. It is empty while the machine still waits for the volume.
func (a *Agent) stageFile(name string) string {
	return a.Host.Path(filepath.Join(stageRoot, filepath.Base(name)))
}

// use returns the stage of a volume on this machine, or nil.
func (a *Agent) use(name string) *api.Use {
	token, err := os.ReadFile(a.stageFile(name))
	if err != nil {
		return nil
	}
	return &api.Use{Token: string(token), Running: len(token) > 0}
}
