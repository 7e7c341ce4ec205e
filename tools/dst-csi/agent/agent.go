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
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/util/wait"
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
	Secret    string // the folder where the Secret with the key is mounted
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

	pool      atomic.Pointer[poolState]
	poolMu    sync.Mutex    // one reader of LVM at a time, so that an old result can't overwrite a newer one
	poolWake  chan struct{} // holds a value if a copy may need a step
	poolFault atomic.Pointer[poolFault]
	version   atomic.Pointer[string] // of the module

	unreachable atomic.Pointer[[]string] // see probePools

	machineMu sync.Mutex
	published *api.MachineStatus // the status that was last sent to the DstMachine

	volumes   sync.Map    // of *volume, by name
	snapshots sync.Map    // of backoff, by name
	quiescing atomic.Bool // an attempt for a snapshot is under way
}

// volume is what an agent remembers of a volume. The agent works correctly if a restart loses all of it.
type volume struct {
	name string
	lock chan struct{} // holds a value while someone works on the volume

	quorumSince    time.Time // since when attempts to assemble have reached a quorum
	quorumLastSeen time.Time // when an attempt last reached a quorum
	seed           string    // the location through which the volume was last found
	stalledSince   time.Time // since when the volume has had no quorum here; or zero
	changedAt      time.Time // when a changed report was last sent

	endTrim atomic.Pointer[context.CancelFunc] // cancels a running fstrim; needs no lock
}

const (
	workers   = 64 // so that many volumes are fenced as fast as one
	stageRoot = "/run/dst-csi"
)

func (a *Agent) volume(name string) *volume {
	entry, _ := a.volumes.LoadOrStore(name, &volume{name: name, lock: make(chan struct{}, 1)})
	return entry.(*volume)
}

// lock waits until nobody else works on a volume. The caller must call unlock, and must run no LVM
// command while it holds the lock.
func (a *Agent) lock(ctx context.Context, name string) (*volume, error) {
	vol := a.volume(name)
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
		wake: make(chan event.GenericEvent, 1024), poolWake: make(chan struct{}, 1)}
	a.unreachable.Store(new([]string))
	a.poolFault.Store(new(poolFault))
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
		mgr.Add(manager.RunnableFunc(a.watchModule)),
		mgr.Add(manager.RunnableFunc(a.reportMachine)),
		mgr.Add(manager.RunnableFunc(a.runPoolLoop)),
		mgr.Add(manager.RunnableFunc(a.probePools)),
		mgr.Add(manager.RunnableFunc(a.trimVolumes)),
		mgr.AddMetricsServerExtraHandler("/metrics/dst", a))
}

// Serve serves CSI until ctx ends. Unmounts work without the API server.
func (a *Agent) Serve(ctx context.Context) error {
	return rpc.Serve(ctx, a.Socket, func(s *grpc.Server) { csi.RegisterNodeServer(s, newNodeServer(a)) })
}

// enqueue makes the agent look at a volume soon.
func (a *Agent) enqueue(name string) {
	v := &api.DstVolume{}
	v.Name = name
	select {
	case a.wake <- event.GenericEvent{Object: v}:
	default:
		slog.Warn("too many volumes wait", "volume", name)
	}
}

// watchModule follows the events of the module, so that the agent need not poll each volume.
func (a *Agent) watchModule(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := a.Host.Watch(ctx, func(name string) {
			if _, known := a.volumes.Load(name); known {
				a.enqueue(name)
			}
		})
		slog.Info("the events of the module have ended", "error", err)
	}, watchPeriod)
	return nil
}

// stageFile returns the file in the host's /run that says that a volume is staged. The file outlasts the
// agent, but not a reboot. It has the token and the staging path, and is empty while the machine still
// waits for the volume.
func (a *Agent) stageFile(name string) string {
	return a.Host.Path(filepath.Join(stageRoot, filepath.Base(name)))
}

// use returns the state of a volume that is staged on this machine, or nil.
func (a *Agent) use(name string) *api.Use {
	text, err := os.ReadFile(a.stageFile(name))
	if err != nil {
		return nil
	}
	token, _, _ := strings.Cut(string(text), "\n")
	return &api.Use{Token: token, Running: token != ""}
}

// mountPoint returns where the file system of a volume is staged; empty if it is not.
func (a *Agent) mountPoint(name string) string {
	text, _ := os.ReadFile(a.stageFile(name))
	_, path, _ := strings.Cut(string(text), "\n")
	if mounted, _ := isMounted(path); !mounted {
		return ""
	}
	return path
}
