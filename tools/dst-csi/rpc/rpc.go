// SPDX-License-Identifier: GPL-2.0

// Package rpc has what both roles need to serve CSI: the socket, and the Identity service.
package rpc

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dst.internal/csi/api"
)

// Version is the version of DST. The build sets it.
var Version = "unknown"

type identity struct {
	csi.UnimplementedIdentityServer
}

func (identity) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: api.Driver, VendorVersion: Version}, nil
}

func (identity) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

func (identity) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	service := func(t csi.PluginCapability_Service_Type) *csi.PluginCapability {
		return &csi.PluginCapability{Type: &csi.PluginCapability_Service_{Service: &csi.PluginCapability_Service{Type: t}}}
	}
	return &csi.GetPluginCapabilitiesResponse{Capabilities: []*csi.PluginCapability{
		service(csi.PluginCapability_Service_CONTROLLER_SERVICE),
		service(csi.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS),
		{Type: &csi.PluginCapability_VolumeExpansion_{VolumeExpansion: &csi.PluginCapability_VolumeExpansion{
			Type: csi.PluginCapability_VolumeExpansion_ONLINE}}},
	}}, nil
}

// intercept logs failed calls, and gives the code UNAVAILABLE to errors without a code. The sidecars
// treat most other codes as final and forget the request, although its work may still go on.
func intercept(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	reply, err := handle(ctx, request)
	if _, ok := status.FromError(err); !ok {
		err = status.Error(codes.Unavailable, err.Error())
	}
	if err != nil {
		slog.Info("call has failed", "method", info.FullMethod, "error", err)
	}
	return reply, err
}

// Serve serves Identity and what register adds on a UNIX socket, until ctx ends.
func Serve(ctx context.Context, socket string, register func(*grpc.Server)) error {
	if err := os.Remove(socket); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(intercept))
	csi.RegisterIdentityServer(server, identity{})
	register(server)
	defer context.AfterFunc(ctx, server.Stop)()
	return server.Serve(listener)
}

// Missing returns the error for a field that a request must have.
func Missing(field string) error {
	return status.Errorf(codes.InvalidArgument, "the request has no %s", field)
}

// Poll calls try after each pause, until it is done. It returns the last error of try, also when limit
// has passed or the deadline of ctx is near, so that the caller learns what it was waiting for.
func Poll(ctx context.Context, limit, pause time.Duration, try func() (done bool, err error)) error {
	end := time.Now().Add(limit)
	if deadline, ok := ctx.Deadline(); ok && deadline.Add(-2*time.Second).Before(end) {
		end = deadline.Add(-2 * time.Second)
	}
	for {
		done, err := try()
		if done || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(pause):
		}
	}
}

// IsShared returns true if several machines may use a volume at once with this capability.
func IsShared(c *csi.VolumeCapability) bool {
	switch c.GetAccessMode().GetMode() {
	case csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY,
		csi.VolumeCapability_AccessMode_MULTI_NODE_SINGLE_WRITER,
		csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER:
		return true
	}
	return false
}

// FSType returns the file system of a capability; empty for raw block.
func FSType(c *csi.VolumeCapability) string {
	if c.GetMount() != nil && c.GetMount().GetFsType() == "" {
		return "ext4"
	}
	return c.GetMount().GetFsType()
}

// CheckCapability returns an error unless a volume, which is shared or not, can be used with a capability.
func CheckCapability(c *csi.VolumeCapability, shared bool) error {
	switch fsType := FSType(c); {
	case c.GetAccessMode() == nil || c.GetAccessType() == nil:
		return Missing("volume capability")
	case fsType != "" && (shared || IsShared(c)):
		return status.Error(codes.InvalidArgument,
			"two machines would destroy a file system. Use ReadWriteOnce, or volumeMode: Block")
	case IsShared(c) && !shared:
		return status.Error(codes.InvalidArgument, "the volume was made for one machine at a time")
	case fsType != "" && fsType != "ext4" && fsType != "xfs":
		return status.Errorf(codes.InvalidArgument, "the file system %q is not supported. Use ext4 or xfs", fsType)
	}
	return nil
}
