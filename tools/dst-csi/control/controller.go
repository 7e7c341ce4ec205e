// SPDX-License-Identifier: GPL-2.0

// Package control is the role of the driver that decides: where copies go, whom to fence, which pods
// to replace, and which drain must wait. It reaches the agents only through the API server.
package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/record"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"dst.internal/csi/api"
	"dst.internal/csi/rpc"
)

// Config has the settings of a controller.
type Config struct {
	Namespace    string        // of the Leases and the guards
	Socket       string        // for CSI
	RebuildAfter time.Duration // of silence, a machine counts as lost
	Deployment   string        // its own, which owns the guards and has their image; empty for no guards
}

// Controller is one replica. All serve CSI and watch the Leases; only the leader acts.
type Controller struct {
	Config
	client   client.Client // reads from a cache
	fresh    client.Reader // reads from the API server
	events   record.EventRecorder
	liveness liveness
	placing  sync.Mutex // so that two volumes do not get the same room
	pods     podTimers
}

const period = time.Second / 2

// everywhere runs in each replica.
type everywhere manager.RunnableFunc

func (f everywhere) Start(ctx context.Context) error { return f(ctx) }
func (everywhere) NeedLeaderElection() bool          { return false }

// Add makes the manager run a controller.
func Add(mgr manager.Manager, config Config) error {
	clients, err := kubernetes.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return err
	}
	broadcaster := record.NewBroadcaster()
	broadcaster.StartRecordingToSink(&typedcore.EventSinkImpl{Interface: clients.CoreV1().Events("")})
	c := &Controller{Config: config, client: mgr.GetClient(), fresh: mgr.GetAPIReader(),
		events: broadcaster.NewRecorder(mgr.GetScheme(), core.EventSource{Component: api.Driver})}
	// A slow call to the API server in one job must not delay a fence.
	return errors.Join(
		mgr.Add(everywhere(repeat(period, c.observe))),
		mgr.Add(everywhere(func(ctx context.Context) error {
			return rpc.Serve(ctx, c.Socket, func(s *grpc.Server) { csi.RegisterControllerServer(s, &server{Controller: c}) })
		})),
		mgr.Add(c.job(period, c.assignRoles)),
		mgr.Add(c.job(period, c.replacePods)),
		mgr.Add(c.job(2*period, c.tendObjects)),
		mgr.Add(c.job(2*period, c.guardDrains)),
		mgr.AddMetricsServerExtraHandler("/metrics/dst", c))
}

func repeat(period time.Duration, step func(context.Context) error) manager.RunnableFunc {
	return func(ctx context.Context) error {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			if err := step(ctx); err != nil {
				slog.Info("a step is repeated", "error", err)
			}
		}, period)
		return nil
	}
}

func (c *Controller) job(period time.Duration, step func(context.Context, *cluster) error) manager.RunnableFunc {
	return repeat(period, func(ctx context.Context) error {
		state, err := c.read(ctx)
		if err != nil {
			return err
		}
		return step(ctx, state)
	})
}

func (c *Controller) observe(ctx context.Context) error {
	var leases coordination.LeaseList
	var volumes api.DstVolumeList
	err := errors.Join(c.client.List(ctx, &leases, client.HasLabels{api.MachineKey}),
		c.client.List(ctx, &volumes, client.UnsafeDisableDeepCopy))
	if err != nil {
		return err
	}
	renewals := map[string]time.Time{}
	for _, v := range volumes.Items {
		for _, n := range v.Spec.Nodes {
			renewals[n.Machine] = time.Time{}
		}
		for name := range v.Status.Users {
			renewals[name] = time.Time{}
		}
	}
	for _, lease := range leases.Items {
		if lease.Spec.HolderIdentity != nil && lease.Spec.RenewTime != nil {
			renewals[*lease.Spec.HolderIdentity] = lease.Spec.RenewTime.Time
		}
	}
	c.liveness.observe(time.Now(), renewals)
	return nil
}

// read returns the cluster as the cache has it. The caller may change it.
func (c *Controller) read(ctx context.Context) (*cluster, error) {
	var nodes core.NodeList
	var machines api.DstMachineList
	var volumes api.DstVolumeList
	var snapshots api.DstSnapshotList
	err := errors.Join(c.client.List(ctx, &nodes, client.UnsafeDisableDeepCopy), c.client.List(ctx, &machines, client.UnsafeDisableDeepCopy),
		c.client.List(ctx, &volumes), c.client.List(ctx, &snapshots))
	state := &cluster{machines: map[string]*machine{}, volumes: volumes.Items, snapshots: snapshots.Items, now: time.Now()}
	known := func(name string) *machine {
		if state.machines[name] == nil {
			state.machines[name] = &machine{name: name, deleted: true, silence: c.liveness.silence(name), quiet: c.liveness.isQuiet(name)}
		}
		return state.machines[name]
	}
	for _, m := range machines.Items {
		known(m.Name).MachineStatus = m.Status
	}
	for _, node := range nodes.Items {
		m := known(node.Name)
		m.deleted, m.labels, m.cordoned = false, node.Labels, node.Spec.Unschedulable
		m.evacuate = node.Annotations[api.Evacuate] == "true"
	}
	return state, err
}

// assignRoles says for each volume whom to fence, and who runs it.
func (c *Controller) assignRoles(ctx context.Context, state *cluster) (err error) {
	for i := range state.volumes {
		v, patch := &state.volumes[i], api.Fields{}
		if suspect := state.isSuspect(v); suspect != v.Status.Suspect {
			patch["suspect"] = suspect
		}
		if keeper := state.keeper(v); keeper != v.Status.Keeper {
			patch["keeper"], patch["error"] = keeper, nil
		}
		// A machine that returns says again that it is a user.
		users := api.Fields{}
		for name, use := range v.Status.Users {
			if m := state.machine(name); m.isAway() && (!use.Running || (m.deleted && (v.Spec.Shared || v.IsFenced(name)))) {
				users[name], patch["users"] = nil, users
			}
		}
		if len(patch) > 0 {
			err = errors.Join(err, client.IgnoreNotFound(api.PatchStatus(ctx, c.client, v, patch)))
		}
	}
	return err
}

// tendObjects heals volumes, shows their health, and removes the objects of what is gone.
func (c *Controller) tendObjects(ctx context.Context, state *cluster) (err error) {
	for i := range state.volumes {
		err = errors.Join(err, c.tendVolume(ctx, state, &state.volumes[i]))
	}
	for i := range state.snapshots {
		err = errors.Join(err, c.tendSnapshot(ctx, state, &state.snapshots[i]))
	}
	for name, m := range state.machines {
		if m.deleted && m.silence > time.Minute {
			lease := &coordination.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "machine-" + name}}
			err = errors.Join(err, client.IgnoreNotFound(c.client.Delete(ctx, lease)),
				client.IgnoreNotFound(c.client.Delete(ctx, &api.DstMachine{ObjectMeta: metav1.ObjectMeta{Name: name}})))
		}
	}
	return err
}

// remove deletes an object, unless another one has its name by now.
func (c *Controller) remove(ctx context.Context, object client.Object) error {
	uid := object.GetUID()
	return client.IgnoreNotFound(c.client.Delete(ctx, object, client.Preconditions{UID: &uid}))
}

func (c *Controller) tendVolume(ctx context.Context, state *cluster, v *api.DstVolume) error {
	if v.Spec.Destroy && !slices.ContainsFunc(v.Spec.Nodes, func(n api.Node) bool {
		m := state.machine(n.Machine)
		return !v.Status.Copies[n.Machine].Gone && !(m.deleted && m.isAway())
	}) {
		return c.remove(ctx, v)
	}
	// A machine may get a node again. What it has said of the last one must not count then.
	for name := range v.Status.Copies {
		if v.NodeOn(name) == nil {
			return api.PatchStatusOnce(ctx, c.client, v, api.Fields{"copies": api.Fields{name: nil}})
		}
	}
	if news := state.heal(v, c.RebuildAfter); news != "" {
		if err := c.client.Update(ctx, v); err != nil {
			return err
		}
		c.tell(ctx, v, core.EventTypeNormal, "Rebuild", news)
	}
	old, shown := v.Status.Shown, state.show(v)
	if shown == old {
		return nil
	}
	if err := api.PatchStatus(ctx, c.client, v, api.Fields{"shown": shown}); err != nil {
		return client.IgnoreNotFound(err)
	}
	if shown.Problem != "" && (shown.Health != old.Health || withoutDigits(shown.Problem) != withoutDigits(old.Problem)) {
		c.tell(ctx, v, core.EventTypeWarning, "VolumeProblem", "the volume is "+shown.Health+": "+shown.Problem)
	} else if shown.Health == "healthy" && (old.Health == "degraded" || old.Health == "down") {
		c.tell(ctx, v, core.EventTypeNormal, "VolumeHealthy", "the volume is healthy again")
	}
	return nil
}

// The text of a problem often has its age. That is no news.
func withoutDigits(text string) string {
	return string(slices.DeleteFunc([]rune(text), func(r rune) bool { return r >= '0' && r <= '9' }))
}

// tell makes an Event on the claim of a volume, or else on the volume.
func (c *Controller) tell(ctx context.Context, v *api.DstVolume, kind, reason, text string) {
	var about client.Object = &core.PersistentVolumeClaim{}
	if c.fresh.Get(ctx, client.ObjectKey{Namespace: v.Spec.Claim.Namespace, Name: v.Spec.Claim.Name}, about) != nil {
		about = v
	}
	slog.Info(text, "volume", v.Name, "claim", claimName(v))
	c.events.Event(about, kind, reason, text)
}

func (c *Controller) tendSnapshot(ctx context.Context, state *cluster, s *api.DstSnapshot) error {
	var holders []string
	if s.Status.Attempt != nil {
		holders = slices.Clone(s.Status.Attempt.Holders)
	}
	copies := 0
	for _, name := range holders {
		copies += rank(s.StateOn(name) == api.PartReady && !state.machine(name).isAway())
	}
	for name := range s.Status.Parts {
		holders = append(holders, name)
	}
	if s.Spec.Destroy && !slices.ContainsFunc(holders, func(name string) bool {
		m := state.machine(name)
		return s.StateOn(name) != api.PartGone && !(m.deleted && m.isAway())
	}) {
		return c.remove(ctx, s)
	}
	if !s.Spec.Destroy && state.isSpent(s) {
		s.Spec.Destroy = true
		return c.client.Update(ctx, s)
	}
	if copies == s.Status.Copies {
		return nil
	}
	return client.IgnoreNotFound(api.PatchStatus(ctx, c.client, s, api.Fields{"copies": copies}))
}

// isSpent returns true if a snapshot was taken only for a clone, which does not need it any more.
func (c *cluster) isSpent(s *api.DstSnapshot) bool {
	if s.Spec.Clone == "" {
		return false
	}
	for i := range c.volumes {
		if v := &c.volumes[i]; v.Spec.Source != nil && v.Spec.Source.Snapshot == s.Name && !v.Spec.Destroy {
			return v.Created()
		}
	}
	return c.now.Sub(s.CreationTimestamp.Time) > time.Hour
}
