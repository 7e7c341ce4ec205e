#!/usr/bin/perl -T
# SPDX-License-Identifier: GPL-2.0
# Calls a function of Proxmox's storage library with its configuration and the arguments, and prints each result as JSON.
# "undef" and JSON are arguments too, and "stdin" and "stdout" stand for these files. It runs in taint mode, as Proxmox's daemons do.
# The parts of Proxmox that need a real host have stand-ins. Those read storage.cfg and guests.json in FOLDER.
# usage: call.pl FOLDER FUNCTION ARGUMENT...    FUNCTION is of PVE::Storage. ->METHOD is of the plugin, and gets only the arguments
use v5.36;

BEGIN { push @INC, '/x/proxmox-library' }
use JSON::PP;

my ($folder, $function, @arguments);

package PVE::Cluster {
    use Exporter qw(import);
    our @EXPORT_OK = qw(cfs_register_file cfs_read_file cfs_write_file cfs_lock_file);
    my %parsers;

    sub cfs_register_file ($name, $parser, @) { return $parsers{$name} = $parser }
    sub cfs_read_file ($name) { return $parsers{$name}->($name, PVE::Tools::file_get_contents("$folder/$name")) }
    sub get_vmlist () { return { ids => JSON::PP::decode_json(PVE::Tools::file_get_contents("$folder/guests.json")) } }
    sub cfs_lock_storage ($id, $seconds, @work) { return PVE::Tools::lock_file("$folder/$id.lock", $seconds, @work) }
}

local @INC{ map {"$_.pm"} qw(PVE/Cluster PVE/APIClient/LWP PVE/DataCenterConfig PVE/RADOS PVE/RPCEnvironment PVE/SSHInfo
    Proxmox/RS/CalendarEvent) } = (__FILE__) x 7;
local $SIG{__WARN__} = sub ($text) { print {*STDERR} "perl warns: $text" };

($folder, $function, @arguments) = map {/(.*)/s} @ARGV;
local %ENV = (PATH => "$folder/bin:/usr/sbin:/usr/bin", %ENV{qw(DM_DISABLE_UDEV LVM_SUPPRESS_FD_WARNINGS)});
my %special = (undef => undef, stdin => \*STDIN, stdout => \*STDOUT);
@arguments = map { exists $special{$_} ? $special{$_} : /\A[[{]/ ? decode_json($_) : $_ } @arguments;

require PVE::Storage;
my @results = $function =~ /\A->(.*)/ ? PVE::Storage::Plugin->lookup('dst')->$1(@arguments)
    : PVE::Storage->can($function)->(PVE::Storage::config(), @arguments);
say JSON::PP->new->canonical->allow_nonref->encode($_) for $function eq 'volume_export' ? () : @results;
