# SPDX-License-Identifier: GPL-2.0
# The storage plugin for Proxmox VE. Each image is a guest's disk of DST, under the name that Proxmox gives it.
package PVE::Storage::Custom::DSTPlugin;

use v5.36;

use JSON::PP qw(decode_json);
use List::Util qw(any min);

use PVE::Cluster;
use PVE::INotify;
use PVE::Tools qw(run_command);

use parent qw(PVE::Storage::Plugin);

my $NEWEST_API = 17;
my $BLOCK = 4096;
# Linked clones begin with this snapshot of a template.
my $BASE = '__base__';
# Proxmox makes no name with a dot, and DST's temporary volumes have one.
my $IMAGE = qr/\A((vm|base)-(\d+)-[\w-]+)\z/a;

# Runs dstctl, and returns its JSON. Proxmox shows an error only if it is the text of an exception.
my sub dstctl (@words) {
    my ($output, @errors) = ('');
    my $status = run_command(
        ['dstctl', '--json', @words],
        noerr => 1,
        outfunc => sub ($line) { $output .= $line },
        errfunc => sub ($line) {
            my $error = eval { decode_json($line) } // { code => '', error => $line };
            return push @errors, $error->{error} if $error->{code} ne 'warning';
            warn "DST: $error->{error}\n";
        },
    );
    # 3 and 4 say that something in a list is degraded or down.
    return decode_json($output || 'null') if any { $status == $_ } 0, 3, 4;
    die 'DST: ' . (join('; ', @errors) || "'dstctl @words' has ended with status $status") . "\n";
}

my sub volume ($volname) {
    return 'long:' . (__PACKAGE__->parse_volname($volname))[1];
}

my sub placement ($scfg) {
    return map { defined $scfg->{"dst-$_"} ? "--$_=" . $scfg->{"dst-$_"} : () } qw(copies class);
}

my sub cluster ($scfg, $cache = undef) {
    return ($cache // {})->{dst} //= dstctl('machine', 'list', placement($scfg));
}

# Proxmox's daemons run in taint mode.
my sub device_in ($json) {
    return $json->{device} =~ m{\A(/dev/[\w/.+@-]+)\z}a ? $1 : die "DST: '$json->{device}' is no device\n";
}

my sub whole_blocks ($bytes) {
    return $bytes + -$bytes % $BLOCK;
}

my sub has_image ($storeid, $scfg, $volname) {
    return scalar __PACKAGE__->list_images($storeid, $scfg, undef, ["$storeid:$volname"])->@*;
}

# Runs $work. If it fails, runs $undo, and dies with the first error.
my sub or_undo ($work, $undo) {
    return if eval { $work->(); 1 };
    my $error = $@;
    eval { $undo->(); 1 } or $error .= $@;
    die $error;    ## no critic (RequireCarping) - the text has its newline
}

# ---- the storage ----

sub api ($class) {
    return min(PVE::Storage::APIVER(), $NEWEST_API);
}

sub type ($class) {
    return 'dst';
}

sub plugindata ($class) {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1, rootdir => 1 }],
        format => [{ raw => 1 }, 'raw'],
        meta => { 'display-name' => 'DST' },
        'sensitive-properties' => {},
    };
}

sub properties ($class) {
    return {
        'dst-copies' => {
            title => 'Copies',
            description => 'The number of copies of a new disk.',
            type => 'integer',
            minimum => 2,
            maximum => 16,
            default => 2,
        },
        'dst-class' => {
            title => 'Class',
            description => 'The class of the pools for a new disk, such as nvme.',
            type => 'string',
            pattern => '[a-z0-9][a-z0-9-]{0,15}',
        },
    };
}

sub options ($class) {
    return { map { $_ => { optional => 1 } } qw(dst-copies dst-class content nodes disable shared bwlimit) };
}

# Without this flag, Proxmox would copy the disks of a migrating guest onto themselves, and delete them afterwards.
sub check_config ($class, $storeid, $config, @more) {
    return { $class->SUPER::check_config($storeid, $config, @more)->%*, shared => 1 };
}

# Proxmox would offer to delete the disks of running guests as unused ones of the second storage.
sub on_add_hook ($class, $storeid, $scfg, @) {
    my $all = PVE::Storage::config()->{ids};
    my ($other) = grep { $_ ne $storeid && $all->{$_}->{type} eq $class->type } keys $all->%*;
    die "DST: the storage '$other' has all disks of DST already. Use that one\n" if $other;
    return;
}

sub activate_storage ($class, @) {
    return 1;
}

sub status ($class, $storeid, $scfg, $cache = undef) {
    my $room = cluster($scfg, $cache)->{room};
    return ($room->{size}, $room->{free}, $room->{size} - $room->{free}, 1);
}

# ---- images ----

sub parse_volname ($class, $volname) {
    my ($name, $kind, $vmid) = $volname =~ $IMAGE
        or die "DST: '$volname' is no name for an image. Use vm-ID-NAME, with letters, digits, '_' and '-'\n";
    return ('images', $name, $vmid, undef, undef, $kind eq 'base', 'raw');
}

sub list_images ($class, $storeid, $scfg, $vmid = undef, $vollist = undef, $cache = undef) {
    my @images;
    for my $volume (cluster($scfg, $cache)->{volumes}->@*) {
        my ($name, undef, $owner) = ($volume->{long_name} // $volume->{name}) =~ $IMAGE or next;
        next if $vollist ? !any { $_ eq "$storeid:$name" } $vollist->@* : defined $vmid && $owner ne $vmid;
        push @images, { volid => "$storeid:$name", vmid => $owner, format => 'raw', size => $volume->{size} };
    }
    return \@images;
}

sub volume_has_feature ($class, $scfg, $feature, $storeid, $volname, $snapname = undef, @) {
    my %features = (
        current => [qw(snapshot template copy rename sparseinit)],
        base => [qw(clone copy sparseinit)],
        snapshot => [qw(clone copy)],
    );
    my $kind = $snapname ? 'snapshot' : ($class->parse_volname($volname))[5] ? 'base' : 'current';
    return scalar grep { $_ eq $feature } $features{$kind}->@*;
}

sub alloc_image ($class, $storeid, $scfg, $vmid, $format, $name, $kib) {
    die "DST: images have the format raw, not $format\n" if $format ne 'raw';
    die "DST: the name '$name' must begin with vm-$vmid-\n" if $name && $name !~ /\Avm-\Q$vmid\E-/;
    die "DST: the image $name exists. Choose another name\n" if $name && has_image($storeid, $scfg, $name);
    $name ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    dstctl('volume', 'create', volume($name), '--guest', '--here', '--size', whole_blocks($kib * 1024), placement($scfg));
    return $name;
}

sub free_image ($class, $storeid, $scfg, $volname, @) {
    dstctl('volume', 'delete', volume($volname), '--snapshots');
    return;
}

sub clone_image ($class, $scfg, $storeid, $volname, $vmid, $snapname = undef) {
    die "DST: $volname is no template. Clone a snapshot of it\n" if !$snapname && !($class->parse_volname($volname))[5];
    my $name = $class->find_free_diskname($storeid, $scfg, $vmid);
    dstctl('volume', 'clone', volume($volname) . '@' . ($snapname || $BASE), volume($name), '--guest');
    return $name;
}

sub create_base ($class, $storeid, $scfg, $volname) {
    my $base = $volname =~ s/\Avm-/base-/r;
    die "DST: $volname is a template already\n" if $base eq $volname;
    $class->volume_snapshot($scfg, $storeid, $volname, $BASE);
    or_undo(
        sub { dstctl('volume', 'set', volume($volname), '--name', volume($base)) },
        sub { $class->volume_snapshot_delete($scfg, $storeid, $volname, $BASE) },
    );
    return $base;
}

sub rename_volume ($class, $scfg, $storeid, $volname, $vmid, $name = undef) {
    $name ||= $class->find_free_diskname($storeid, $scfg, $vmid);
    dstctl('volume', 'set', volume($volname), '--name', volume($name));
    return "$storeid:$name";
}

sub volume_size_info ($class, $scfg, $storeid, $volname, @) {
    my ($size) = dstctl('volume', 'show', volume($volname))->{size} =~ /(\d+)/;
    return wantarray ? (int $size, 'raw', 0, undef) : int $size;
}

sub volume_resize ($class, $scfg, $storeid, $volname, $bytes, $running = undef, $snapname = undef) {
    die "DST: a snapshot can't be resized\n" if $snapname;
    die "DST: a template can't be resized. Resize its clones\n" if ($class->parse_volname($volname))[5];
    dstctl('volume', 'resize', volume($volname), '--size', whole_blocks($bytes));
    return;
}

# ---- devices ----

# The path of a snapshot depends on where it lies. Proxmox asks for it only while the snapshot is active.
sub filesystem_path ($class, $scfg, $volname, $snapname = undef) {
    my ($type, undef, $vmid) = $class->parse_volname($volname);
    my $path = device_in(
        $snapname ? dstctl('snapshot', 'open', volume($volname), $snapname) : dstctl('volume', 'path', volume($volname)));
    return wantarray ? ($path, $vmid, $type) : $path;
}

# A guest belongs to its old host until its migration has ended. HA and an offline migration move it before they start it.
sub activate_volume ($class, $storeid, $scfg, $volname, $snapname = undef, @) {
    return $class->filesystem_path($scfg, $volname, $snapname) if $snapname;
    my (undef, undef, $vmid, undef, undef, $is_base) = $class->parse_volname($volname);
    my $guest = PVE::Cluster::get_vmlist()->{ids}->{$vmid};
    my $is_here = $guest && $guest->{node} eq PVE::INotify::nodename();
    dstctl('volume', 'acquire', volume($volname), $is_base ? '--read' : $is_here ? '--again' : '--next');
    return 1;
}

sub deactivate_volume ($class, $storeid, $scfg, $volname, $snapname = undef, @) {
    $snapname ? dstctl('snapshot', 'close', volume($volname), $snapname) : dstctl('volume', 'release', volume($volname));
    return 1;
}

# ---- snapshots ----

sub volume_snapshot_needs_fsfreeze ($class, @) {
    return 1;
}

sub volume_snapshot ($class, $scfg, $storeid, $volname, $snapname) {
    dstctl('snapshot', 'create', volume($volname), $snapname);
    return;
}

sub volume_snapshot_rollback ($class, $scfg, $storeid, $volname, $snapname) {
    dstctl('snapshot', 'rollback', volume($volname), $snapname, '--no-snapshot');
    return;
}

sub volume_snapshot_delete ($class, $scfg, $storeid, $volname, $snapname, @) {
    dstctl('snapshot', 'delete', volume($volname), $snapname);
    return;
}

sub rename_snapshot ($class, $scfg, $storeid, $volname, $old, $new) {
    dstctl('snapshot', 'rename', volume($volname), $old, $new);
    return;
}

sub volume_snapshot_info ($class, $scfg, $storeid, $volname) {
    my @snapshots = grep { $_->{origin} } dstctl('snapshot', 'list', volume($volname))->@*;
    return { map { $_->{snapshot} => { id => $_->{id}, timestamp => $_->{time}, 'virtual-size' => $_->{size} } } @snapshots };
}

# ---- streams: 8 bytes with the size, and then the data ----

sub volume_export_formats ($class, $scfg, $storeid, $volname, $snapname = undef, $since = undef, $with_snapshots = 0) {
    return $with_snapshots || defined $since ? () : 'raw+size';
}

sub volume_import_formats ($class, @arguments) {
    return $class->volume_export_formats(@arguments);
}

my sub check_format ($format, $since, $with_snapshots) {
    return if $format eq 'raw+size' && !defined $since && !$with_snapshots;
    die "DST: a stream has the format raw+size, and holds one whole image without its snapshots\n";
}

sub volume_export ($class, $scfg, $storeid, $fh, $volname, $format, $snapname = undef, $since = undef, $with_snapshots = 0) {
    check_format($format, $since, $with_snapshots);
    my $source = $snapname
        ? dstctl('snapshot', 'open', volume($volname), $snapname)
        : dstctl('volume', 'acquire', volume($volname), '--read');
    my $close_snapshot = sub { $class->deactivate_volume($storeid, $scfg, $volname, $snapname) if $snapname };
    or_undo(
        sub {
            PVE::Storage::Plugin::write_common_header($fh, $source->{size});
            run_command(['dd', 'if=' . device_in($source), qw(bs=1M iflag=direct status=none)], output => '>&' . fileno $fh);
        },
        $close_snapshot,
    );
    $close_snapshot->();
    return;
}

# dd takes each end of its input for a success, so the stream may have been cut off.
my sub fill ($path, $fh, $size) {
    local $ENV{LC_ALL} = 'C';
    my $report = '';
    run_command(
        ['dd', "of=$path", qw(bs=1M iflag=fullblock oflag=direct), 'conv=sparse,fsync,nocreat'],
        input => '<&' . fileno $fh,
        noerr => 1,
        errfunc => sub ($line) { $report .= "$line. " },
    ) and die "DST: can't write the image: $report\n";
    my ($got) = $report =~ /(\d+) bytes?\b/;
    die "DST: the stream has $got bytes, but should have $size. Repeat the import\n" if $got != $size;
    return;
}

sub volume_import ($class, $scfg, $storeid, $fh, $volname, $format, $snapname = undef, $since = undef, $with_snapshots = 0,
    $allow_rename = 0) {
    check_format($format, $since, $with_snapshots);
    my (undef, $name, $vmid, undef, undef, $is_base) = $class->parse_volname($volname);
    my ($size) = PVE::Storage::Plugin::read_common_header($fh) =~ /(\d+)/;
    my $locked = sub ($work) { $class->cluster_lock_storage($storeid, $scfg->{shared}, undef, $work) };
    $name = $locked->(sub {
        my $wanted = $name =~ s/\Abase-/vm-/r;
        my $is_taken = any { has_image($storeid, $scfg, $_) } $name, $wanted;
        die "DST: the image $name exists. Choose another name\n" if $is_taken && !$allow_rename;
        return $class->alloc_image($storeid, $scfg, $vmid, 'raw', $is_taken ? undef : $wanted, whole_blocks($size) / 1024);
    });
    or_undo(
        sub {
            fill(device_in(dstctl('volume', 'acquire', volume($name))), $fh, $size);
            $class->deactivate_volume($storeid, $scfg, $name);
            $name = $locked->(sub { $class->create_base($storeid, $scfg, $name) }) if $is_base;
        },
        sub { $locked->(sub { $class->free_image($storeid, $scfg, $name) }) },
    );
    return "$storeid:$name";
}

1;
