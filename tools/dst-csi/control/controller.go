// SPDX-License-Identifier: GPL-2.0

// Package control is the role of the driver that decides: where copies go, whom to fence, which pods
// to replace, and which drain must wait. It reaches the agents only through the API server.
package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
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
	RebuildAfter time.Duration // a replica that has not worked for this long is replaced
	Deployment   string        // the controller's own. It owns the guard pods and has their image; empty for no guards
	Format       string        // the release whose newest format all volumes get, such as "1.0"
	Secret       string        // gets a generated key; empty if a person provides the key
}

// Controller is one instance of the controller. All instances serve CSI and watch the Leases; only the
// leader runs the background jobs.
type Controller struct {
	Config
	client   client.Client // reads from a cache
	fresh    client.Reader // reads from the API server
	events   record.EventRecorder
	liveness liveness
	placing  sync.Mutex // held while space is allocated, so that two volumes do not get the same space
	leading  sync.Mutex // so that the jobs of one term end before those of the next begin
	pods     podTimers
	// Only reconcileObjects uses these fields.
	downtimes map[string]downtimes
	problems  map[string]string // by machine: the problem at the last check, so that each makes one Event
}

const (
	period      = time.Second / 2
	leaderLease = "controller"
)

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
	return errors.Join(
		mgr.Add(repeat(period, c.observe)),
		mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			return rpc.Serve(ctx, c.Socket, func(s *grpc.Server) { csi.RegisterControllerServer(s, &server{Controller: c}) })
		})),
		mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return c.runElections(ctx, clients) })),
		mgr.AddMetricsServerExtraHandler("/metrics/dst", c))
}

// runElections runs the leader's jobs whenever this instance is the leader. The leader election of
// controller-runtime is not used, because it ends the process whenever the API server pauses.
func (c *Controller) runElections(ctx context.Context, clients kubernetes.Interface) error {
	host, _ := os.Hostname()
	lock := &resourcelock.LeaseLock{LeaseMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: leaderLease},
		Client: clients.CoordinationV1(), LockConfig: resourcelock.ResourceLockConfig{Identity: host + "_" + string(uuid.NewUUID())}}
	for ctx.Err() == nil {
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{Lock: lock, ReleaseOnCancel: true,
			// The leader may die with the machine of a pod, so LeaseDuration adds to the time of a failover.
			LeaseDuration: 6 * time.Second, RenewDeadline: 5 * time.Second, RetryPeriod: time.Second / 2,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: c.runLeaderJobs, OnStoppedLeading: func() {}}})
	}
	return nil
}

// runLeaderJobs runs the leader's jobs until ctx ends. Each job has its own goroutine, so that a slow
// call to the API server in one job does not delay fencing.
func (c *Controller) runLeaderJobs(ctx context.Context) {
	c.leading.Lock()
	defer c.leading.Unlock()
	c.downtimes, c.problems = map[string]downtimes{}, map[string]string{}
	var jobs sync.WaitGroup
	for _, job := range []manager.RunnableFunc{c.job(period, c.assignRoles), c.job(period, c.replacePods),
		c.job(2*period, c.reconcileObjects), c.job(2*period, c.guardDrains), repeat(keyPeriod, c.provideKey)} {
		jobs.Go(func() { _ = job(ctx) })
	}
	jobs.Wait()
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
		state, err := c.readCluster(ctx)
		if err != nil {
			return err
		}
		return step(ctx, state)
	})
}

func (c *Controller) observe(ctx context.Context) error {
	var leases coordination.LeaseList
	var volumes api.DstVolumeList
	err := errors.Join(c.client.List(ctx, &leases),
		c.client.List(ctx, &volumes, client.UnsafeDisableDeepCopy))
	if err != nil {
		return err
	}
	renewals := map[string]time.Time{}
	for _, v := range volumes.Items {
		for _, replica := range v.Spec.Replicas {
			renewals[replica.Machine] = time.Time{}
		}
		for name := range v.Status.Users {
			renewals[name] = time.Time{}
		}
	}
	for _, lease := range leases.Items {
		switch {
		case lease.Spec.HolderIdentity == nil || lease.Spec.RenewTime == nil:
		case lease.Name == leaderLease:
			c.liveness.observeLeader(time.Now(), lease.Spec.RenewTime.Time)
		case lease.Labels[api.MachineKey] != "":
			renewals[*lease.Spec.HolderIdentity] = lease.Spec.RenewTime.Time
		}
	}
	c.liveness.observe(time.Now(), renewals)
	return nil
}

// readCluster returns the cluster as the cache has it. The caller may change it.
func (c *Controller) readCluster(ctx context.Context) (*cluster, error) {
	var nodes core.NodeList
	var machines api.DstMachineList
	var volumes api.DstVolumeList
	var snapshots api.DstSnapshotList
	err := errors.Join(c.client.List(ctx, &nodes, client.UnsafeDisableDeepCopy), c.client.List(ctx, &machines, client.UnsafeDisableDeepCopy),
		c.client.List(ctx, &volumes), c.client.List(ctx, &snapshots))
	state := &cluster{machines: map[string]*machine{}, volumes: volumes.Items, snapshots: snapshots.Items, now: time.Now()}
	known := func(name string) *machine {
		if state.machines[name] == nil {
			state.machines[name] = &machine{name: name, deleted: true, silence: c.liveness.silence(name),
				staleLease: c.liveness.hasStaleLease(name), heard: c.liveness.wasHeard(name)}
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
		if idlePrimary := state.idlePrimary(v); idlePrimary != v.Status.IdlePrimary {
			patch["idlePrimary"], patch["error"] = idlePrimary, nil
		}
		if format := state.upgradeTarget(v, c.Format); format != v.Status.Upgrade {
			patch["upgrade"] = format
		}
		// Drop users that are away. If such a machine returns, its agent adds the entry again.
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

// reconcileObjects heals volumes, shows their health, and removes the objects of what is gone.
func (c *Controller) reconcileObjects(ctx context.Context, state *cluster) (err error) {
	if !c.liveness.hasWatchedEnough() {
		return nil
	}
	state.downtimes = c.downtimes
	maps.DeleteFunc(c.downtimes, func(name string, _ downtimes) bool { return state.volume(name) == nil })
	for i := range state.volumes {
		err = errors.Join(err, c.reconcileVolume(ctx, state, &state.volumes[i]))
	}
	for i := range state.snapshots {
		err = errors.Join(err, c.reconcileSnapshot(ctx, state, &state.snapshots[i]))
	}
	histories := state.histories(c.RebuildAfter)
	for _, uuid := range slices.Sorted(maps.Keys(histories)) {
		err = errors.Join(err, c.reconcileHistory(ctx, histories[uuid]))
	}
	for _, m := range state.machines {
		err = errors.Join(err, c.reconcileMachine(ctx, m))
	}
	return err
}

// agentTime is for how long an agent may be silent before its Node loses the label AgentKey, which keeps
// new pods with volumes away. A restart of the agent takes less.
const agentTime = 30 * time.Second

// reconcileMachine shows on a Node whether its agent runs, and what is wrong with its pool.
func (c *Controller) reconcileMachine(ctx context.Context, m *machine) error {
	if m.deleted {
		delete(c.problems, m.name)
		if m.silence <= time.Minute {
			return nil
		}
		lease := &coordination.Lease{Namespace: c.Namespace, Name: "machine-" + m.name}
		return errors.Join(client.IgnoreNotFound(c.client.Delete(ctx, lease)),
			client.IgnoreNotFound(c.client.Delete(ctx, &api.DstMachine{Name: m.name})))
	}
	node := &core.Node{Name: m.name}
	if m.Problem != "" && !api.SameProblem(m.Problem, c.problems[m.name]) && c.client.Get(ctx, client.ObjectKeyFromObject(node), node) == nil {
		c.events.Event(node, core.EventTypeWarning, "PoolProblem", "DST puts no new copies here: "+m.Problem)
	}
	c.problems[m.name] = m.Problem
	// The kubelet sets the label when an agent registers, but never removes it.
	var label string
	switch has := m.labels[api.AgentKey] != ""; {
	case has && m.silence >= agentTime:
		label = "null"
	case !has && m.heard && !m.isAway():
		label = `"true"`
	default:
		return nil
	}
	return c.client.Patch(ctx, node, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata": {"labels": {%q: %s}}}`, api.AgentKey, label)))
}

// remove deletes an object, but not a newer object with the same name.
func (c *Controller) remove(ctx context.Context, object client.Object) error {
	uid := object.GetUID()
	return client.IgnoreNotFound(c.client.Delete(ctx, object, client.Preconditions{UID: &uid}))
}

func (c *Controller) reconcileVolume(ctx context.Context, state *cluster, v *api.DstVolume) error {
	if v.Spec.Destroy && !slices.ContainsFunc(v.Spec.Replicas, func(replica api.Replica) bool {
		return !v.Status.Copies[replica.Machine].Gone && !state.machine(replica.Machine).isGone()
	}) {
		return c.remove(ctx, v)
	}
	// Drop the status of removed replicas. It must not be taken for that of a later replica on the same machine.
	for name := range v.Status.Copies {
		if v.ReplicaOn(name) == nil {
			return api.PatchStatusOnce(ctx, c.client, v, api.Fields{"copies": api.Fields{name: nil}})
		}
	}
	if change := state.heal(v, c.RebuildAfter); change != "" {
		if err := c.client.Update(ctx, v); err != nil {
			return err
		}
		c.recordEvent(ctx, v, core.EventTypeNormal, "Rebuild", change)
	}
	old, shown := v.Status.Shown, state.summarize(v, c.RebuildAfter)
	if shown == old {
		return nil
	}
	if err := api.PatchStatus(ctx, c.client, v, api.Fields{"shown": shown}); err != nil {
		return client.IgnoreNotFound(err)
	}
	if needsWarning(shown) && (shown.Health != old.Health || !api.SameProblem(shown.Problem, old.Problem)) {
		c.recordEvent(ctx, v, core.EventTypeWarning, "VolumeProblem", "the volume is "+shown.Health+": "+shown.Problem)
	} else if shown.Health == "healthy" && needsWarning(old) {
		c.recordEvent(ctx, v, core.EventTypeNormal, "VolumeHealthy", "the volume is healthy again")
	}
	return nil
}

// recordEvent makes an Event on the claim of a volume, or else on the volume.
func (c *Controller) recordEvent(ctx context.Context, v *api.DstVolume, kind, reason, text string) {
	var about client.Object = &core.PersistentVolumeClaim{}
	if c.fresh.Get(ctx, client.ObjectKey{Namespace: v.Spec.Claim.Namespace, Name: v.Spec.Claim.Name}, about) != nil {
		about = v
	}
	slog.Info(text, "volume", v.Name, "claim", claimName(v))
	c.events.Event(about, kind, reason, text)
}

func (c *Controller) reconcileSnapshot(ctx context.Context, state *cluster, s *api.DstSnapshot) error {
	var holders []string
	if s.Status.Attempt != nil {
		holders = slices.Clone(s.Status.Attempt.Holders)
	}
	for name := range s.Status.Parts {
		holders = append(holders, name)
	}
	if s.Spec.Destroy && !slices.ContainsFunc(holders, func(name string) bool {
		return s.StateOn(name) != api.PartGone && !state.machine(name).isGone()
	}) {
		return c.remove(ctx, s)
	}
	if !s.Spec.Destroy && state.isObsolete(s) {
		s.Spec.Destroy = true
		return c.client.Update(ctx, s)
	}
	return nil
}

// reconcileHistory stores what follow has decided. A patch fails if an agent has reported meanwhile.
func (c *Controller) reconcileHistory(ctx context.Context, h *history) (err error) {
	var before []*api.DstSnapshot
	for _, s := range h.all {
		before = append(before, s.DeepCopy())
	}
	h.follow()
	for i, s := range h.all {
		if !reflect.DeepEqual(s.Status, before[i].Status) {
			patch := client.MergeFromWithOptions(before[i], client.MergeFromWithOptimisticLock{})
			err = errors.Join(err, client.IgnoreNotFound(c.client.Status().Patch(ctx, s, patch)))
		}
	}
	switch {
	case h.needsBase && h.base == nil:
		return errors.Join(err, client.IgnoreAlreadyExists(c.client.Create(ctx, newSnapshot(baseName(h.origin), h.origin, h.origin.Name))))
	case !h.needsBase && h.base != nil && !h.base.Spec.Destroy:
		h.base.Spec.Destroy = true
		return errors.Join(err, c.client.Update(ctx, h.base))
	}
	return err
}

// needsSnapshot returns true while a clone is made from its snapshot.
func needsSnapshot(v *api.DstVolume) bool {
	return !v.Spec.Destroy && (!v.Created() || slices.ContainsFunc(v.Spec.Replicas, func(replica api.Replica) bool {
		return replica.Temporary && v.Status.Report.Member(replica.Machine) != nil
	}))
}

// isObsolete returns true if a snapshot was taken only for a clone, which does not need it any more.
func (c *cluster) isObsolete(s *api.DstSnapshot) bool {
	if s.Spec.Clone == "" || s.IsBase() {
		return false
	}
	for i := range c.volumes {
		if v := &c.volumes[i]; v.Spec.Source != nil && v.Spec.Source.Snapshot == s.Name && !v.Spec.Destroy {
			return !needsSnapshot(v)
		}
	}
	return c.now.Sub(s.CreationTimestamp.Time) > time.Hour
}
