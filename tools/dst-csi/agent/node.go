// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	mount "k8s.io/mount-utils"
	utilexec "k8s.io/utils/exec"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
	"dst.internal/csi/rpc"
)

// nodeServer serves CSI's Node calls.
type nodeServer struct {
	csi.UnimplementedNodeServer
	*Agent
	mounter mount.Interface
}

func newNodeServer(a *Agent) *nodeServer {
	// With the new mount API, libmount would store netdev under the container's ID of the mount, which
	// the host does not know.
	os.Setenv("LIBMOUNT_FORCE_MOUNT2", "always")
	return &nodeServer{Agent: a, mounter: mount.NewWithoutSystemd("")}
}

func (n *nodeServer) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: n.Machine,
		AccessibleTopology: &csi.Topology{Segments: map[string]string{api.MachineKey: api.MachineLabel(n.Machine), api.AgentKey: "true"}}}, nil
}

func (n *nodeServer) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	reply := new(csi.NodeGetCapabilitiesResponse)
	for _, t := range []csi.NodeServiceCapability_RPC_Type{
		csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME,
		csi.NodeServiceCapability_RPC_GET_VOLUME_STATS,
		csi.NodeServiceCapability_RPC_EXPAND_VOLUME,
	} {
		reply.Capabilities = append(reply.Capabilities,
			&csi.NodeServiceCapability{Type: &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: t}}})
	}
	return reply, nil
}

// checkAndLock checks the fields that all calls have, and locks the volume.
func (n *nodeServer) checkAndLock(ctx context.Context, name, path string) (*volume, error) {
	if name == "" || path == "" {
		return nil, rpc.Missing("volume ID, or no path")
	}
	return n.lock(ctx, name)
}

// running returns a volume that is staged here, and its device.
func (n *nodeServer) running(name string) (*dstctl.Volume, string, error) {
	if use := n.use(name); use == nil || !use.Running {
		return nil, "", status.Errorf(codes.NotFound, "volume %s is not staged on %s", name, n.Machine)
	}
	live, err := n.Host.Show(name)
	if err != nil {
		return nil, "", err
	}
	if live == nil || live.State == "fenced" {
		return nil, "", lostVolumeError(name)
	}
	device, err := live.Device()
	return live, device, err
}

func (n *nodeServer) NodeStageVolume(ctx context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	if r.GetVolumeCapability() == nil {
		return nil, rpc.Missing("volume capability")
	}
	vol, err := n.checkAndLock(ctx, r.GetVolumeId(), r.GetStagingTargetPath())
	if err != nil {
		return nil, err
	}
	defer vol.unlock()
	defer n.enqueue(vol.name)
	mounted, err := isMounted(r.GetStagingTargetPath())
	if err == nil && mounted {
		_, _, err = n.running(vol.name)
	}
	if err != nil || mounted {
		return &csi.NodeStageVolumeResponse{}, err
	}
	use := n.use(vol.name)
	// After a final error the kubelet does not unstage, so clean up here. Skip that if the volume was
	// staged before this call, because pods may use it.
	if err = n.stage(ctx, vol, r); err != nil && (use == nil || !use.Running) {
		if unmount(r.GetStagingTargetPath()) != nil || n.release(context.WithoutCancel(ctx), vol, false) != nil {
			err = status.Error(codes.Aborted, err.Error())
		}
	}
	return &csi.NodeStageVolumeResponse{}, err
}

func (n *nodeServer) stage(ctx context.Context, vol *volume, r *csi.NodeStageVolumeRequest) error {
	v, err := n.getVolume(ctx, vol.name)
	if err != nil {
		return err
	}
	if err := rpc.CheckCapability(r.GetVolumeCapability(), v.Spec.Shared); err != nil {
		return err
	}
	live, err := n.acquire(ctx, vol, v, r.GetStagingTargetPath())
	if err != nil {
		return err
	}
	device, err := live.Device()
	if err != nil {
		return err
	}
	fsType, path := rpc.FSType(r.GetVolumeCapability()), r.GetStagingTargetPath()
	if err := n.formatIfBlank(ctx, v, live, device, fsType); err != nil || fsType == "" {
		return err
	}
	options := append(r.GetVolumeCapability().GetMount().GetMountFlags(), netdev)
	if fsType == "ext4" && !slices.Contains(options, "ro") {
		if err := checkExt4(vol.name, device); err != nil {
			return err
		}
	}
	if fsType == "xfs" {
		options = append(options, "nouuid") // a clone has the same file system UUID as its origin
	}
	if err := errors.Join(os.MkdirAll(path, 0o750), n.mounter.Mount(device, path, fsType, options)); err != nil {
		return err
	}
	// A clone may be larger than its origin. Kubernetes asks for no expansion then.
	if v.Spec.Source == nil || slices.Contains(options, "ro") {
		return nil
	}
	_, err = mount.NewResizeFs(utilexec.New()).Resize(device, path)
	return err
}

func (n *nodeServer) NodeUnstageVolume(ctx context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	if r.GetVolumeId() == "" || r.GetStagingTargetPath() == "" {
		return nil, rpc.Missing("volume ID, or no path")
	}
	// The flush may wait for a quorum, so it runs without the volume's lock. Meanwhile the agent must be
	// able to report the stall, and to stop the volume once it is fenced.
	if err := n.unstagePath(r.GetVolumeId(), r.GetStagingTargetPath()); err != nil {
		return nil, err
	}
	vol, err := n.lock(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer vol.unlock()
	return &csi.NodeUnstageVolumeResponse{}, n.release(ctx, vol, true)
}

// unstagePath stores what the pods have written, and unmounts the file system.
func (n *nodeServer) unstagePath(name, path string) error {
	if cancel := n.volume(name).endTrim.Load(); cancel != nil {
		(*cancel)()
	}
	// Ignore errors: a fenced volume can't be flushed, but must still be unstaged.
	if live, _, err := n.running(name); err == nil {
		_ = n.flush(live, name)
	}
	return unmount(path)
}

func (n *nodeServer) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	if r.GetVolumeCapability() == nil || r.GetStagingTargetPath() == "" {
		return nil, rpc.Missing("volume capability, or no staging path")
	}
	vol, err := n.checkAndLock(ctx, r.GetVolumeId(), r.GetTargetPath())
	if err != nil {
		return nil, err
	}
	defer vol.unlock()
	_, device, err := n.running(vol.name)
	if err != nil {
		return nil, err
	}
	if mounted, err := isMounted(r.GetTargetPath()); err != nil || mounted {
		return &csi.NodePublishVolumeResponse{}, err
	}
	readOnly := r.GetReadonly() ||
		r.GetVolumeCapability().GetAccessMode().GetMode() == csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY
	if r.GetVolumeCapability().GetBlock() != nil {
		return &csi.NodePublishVolumeResponse{}, n.publishDevice(device, r.GetTargetPath(), readOnly)
	}
	// Without the staged mount, the pod would write to the machine's own file system.
	if mounted, err := isMounted(r.GetStagingTargetPath()); err != nil || !mounted {
		return nil, errors.Join(err, status.Errorf(codes.FailedPrecondition, "volume %s is not mounted at its staging path", vol.name))
	}
	options := []string{"bind", netdev}
	if readOnly {
		options = append(options, "ro")
	}
	if err := os.MkdirAll(r.GetTargetPath(), 0o750); err != nil {
		return nil, err
	}
	return &csi.NodePublishVolumeResponse{}, n.mounter.Mount(r.GetStagingTargetPath(), r.GetTargetPath(), "", options)
}

// publishDevice bind-mounts a block device. A read-only mount does not prevent writes to a device. The
// container's device cgroup does, which the kubelet sets.
func (n *nodeServer) publishDevice(device, path string, readOnly bool) error {
	file, err := os.OpenFile(path, os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	options := []string{"bind"}
	if readOnly {
		options = append(options, "ro")
	}
	return errors.Join(file.Close(), n.mounter.Mount(device, path, "", options))
}

func (n *nodeServer) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if r.GetVolumeId() == "" || r.GetTargetPath() == "" {
		return nil, rpc.Missing("volume ID, or no path")
	}
	return &csi.NodeUnpublishVolumeResponse{}, unmount(r.GetTargetPath())
}

// published returns a volume that is mounted at path, its device, and whether path is that device.
func (n *nodeServer) published(name, path string) (live *dstctl.Volume, device string, block bool, err error) {
	if name == "" || path == "" {
		return nil, "", false, rpc.Missing("volume ID, or no path")
	}
	if mounted, err := isMounted(path); err != nil || !mounted {
		return nil, "", false, status.Errorf(codes.NotFound, "nothing is mounted at %s", path)
	}
	if live, device, err = n.running(name); err != nil {
		return nil, "", false, err
	}
	info, err := os.Stat(path)
	return live, device, err == nil && !info.IsDir(), err
}

func (n *nodeServer) NodeGetVolumeStats(_ context.Context, r *csi.NodeGetVolumeStatsRequest) (*csi.NodeGetVolumeStatsResponse, error) {
	live, _, block, err := n.published(r.GetVolumeId(), r.GetVolumePath())
	if err != nil {
		return nil, err
	}
	if block {
		return &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{{Unit: csi.VolumeUsage_BYTES, Total: live.Size}}}, nil
	}
	var s unix.Statfs_t
	if err := unix.Statfs(r.GetVolumePath(), &s); err != nil {
		return nil, err
	}
	return &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{
		{Unit: csi.VolumeUsage_BYTES, Total: int64(s.Blocks) * s.Bsize, Available: int64(s.Bavail) * s.Bsize,
			Used: int64(s.Blocks-s.Bfree) * s.Bsize},
		{Unit: csi.VolumeUsage_INODES, Total: int64(s.Files), Available: int64(s.Ffree), Used: int64(s.Files - s.Ffree)},
	}}, nil
}

func (n *nodeServer) NodeExpandVolume(_ context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	live, device, block, err := n.published(r.GetVolumeId(), r.GetVolumePath())
	if err != nil {
		return nil, err
	}
	if live.Size < r.GetCapacityRange().GetRequiredBytes() {
		return nil, status.Errorf(codes.Aborted, "volume %s does not have its new size here yet", r.GetVolumeId())
	}
	// The mount of a pod may be read-only.
	path := r.GetVolumePath()
	if r.GetStagingTargetPath() != "" {
		path = r.GetStagingTargetPath()
	}
	if !block {
		_, err = mount.NewResizeFs(utilexec.New()).Resize(device, path)
	}
	return &csi.NodeExpandVolumeResponse{CapacityBytes: live.Size}, err
}
