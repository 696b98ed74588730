//! Whether a folder lies on a disk that this machine encrypts.
//!
//! Linux says in `/proc/self/mountinfo` which device a folder lies on, and in `/sys/class/block` what that
//! device consists of. cryptsetup names what it maps `CRYPT-<kind>-...`.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

/// Devices on devices; real ones have up to five or six.
const DEPTH_MAX: u32 = 16;
/// Mappings that only arrange the devices below them or check what comes from them.
const TRANSPARENT: [&str; 5] = ["LVM-", "mpath-", "DMRAID-", "CRYPT-VERITY-", "CRYPT-INTEGRITY-"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskEncryption {
    On,
    /// This machine writes it as it is. A drive or a cloud may still encrypt behind it.
    Off,
    /// A network, a container's own layers, or something that this program does not know.
    Unknown,
}

impl fmt::Display for DiskEncryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::On => "encrypted",
            Self::Off => "not encrypted by this machine",
            Self::Unknown => "unknown",
        })
    }
}

/// Looks at the machine that this program runs on.
pub fn disk_encryption(folder: &Path) -> DiskEncryption {
    let machine = Machine { mounts: "/proc/self/mountinfo".into(), sys: "/sys".into() };
    machine.below(folder)
}

struct Machine {
    mounts: PathBuf,
    sys: PathBuf,
}

#[derive(Debug, PartialEq, Eq)]
struct Mount {
    /// `major:minor`
    device: String,
    kind: String,
    source: String,
}

impl Machine {
    fn below(&self, folder: &Path) -> DiskEncryption {
        let find = || {
            let folder = folder.canonicalize().ok()?;
            let mount = mount_of(&folder, &fs::read_to_string(&self.mounts).ok()?)?;
            self.all(&self.devices(&mount)?, 0)
        };
        match find() {
            Some(true) => DiskEncryption::On,
            Some(false) => DiskEncryption::Off,
            None => DiskEncryption::Unknown,
        }
    }

    fn block(&self) -> PathBuf {
        self.sys.join("class/block")
    }

    /// The devices that a mounted file system lies on, by their names.
    fn devices(&self, mount: &Mount) -> Option<Vec<String>> {
        if mount.kind == "btrfs" {
            return self.devices_of_btrfs(&mount.source);
        }
        // A device of major number 0 is none.
        if mount.device.starts_with("0:") {
            return None;
        }
        let known = names(&self.block())?;
        let is_it = |name: &String| self.says(name, "dev").is_some_and(|dev| dev == mount.device);
        known.into_iter().find(is_it).map(|name| vec![name])
    }

    /// btrfs spans several devices and names one of them.
    fn devices_of_btrfs(&self, source: &str) -> Option<Vec<String>> {
        let named = match source.strip_prefix("/dev/mapper/") {
            Some(mapped) => {
                let is_it =
                    |name: &String| self.says(name, "dm/name").is_some_and(|it| it == mapped);
                names(&self.block())?.into_iter().find(is_it)?
            }
            None => source.strip_prefix("/dev/")?.to_owned(),
        };
        let systems = self.sys.join("fs/btrfs");
        let each = names(&systems)?.into_iter();
        let mut each = each.filter_map(|id| names(&systems.join(id).join("devices")));
        each.find(|devices| devices.contains(&named))
    }

    /// One that is open makes all of it open; one that is unknown leaves the rest in doubt.
    fn all(&self, devices: &[String], depth: u32) -> Option<bool> {
        let found: Vec<_> = devices.iter().map(|name| self.is_encrypted(name, depth)).collect();
        if found.contains(&Some(false)) {
            return Some(false);
        }
        (!found.is_empty() && !found.contains(&None)).then_some(true)
    }

    fn is_encrypted(&self, name: &str, depth: u32) -> Option<bool> {
        if depth == DEPTH_MAX {
            return None;
        }
        let device = self.block().join(name).canonicalize().ok()?;
        let mapped = self.says(name, "dm/uuid");
        if let Some(uuid) = &mapped
            && !TRANSPARENT.iter().any(|prefix| uuid.starts_with(prefix))
        {
            return uuid.starts_with("CRYPT-").then_some(true);
        }
        let below = names(&device.join("slaves")).unwrap_or_default();
        if !below.is_empty() {
            return self.all(&below, depth + 1);
        }
        if device.join("partition").exists() {
            return self.is_encrypted(device.parent()?.file_name()?.to_str()?, depth + 1);
        }
        // A file that is used as a disk lies in another folder.
        let is_disk = mapped.is_none() && !device.join("loop/backing_file").exists();
        is_disk.then_some(false)
    }

    fn says(&self, name: &str, file: &str) -> Option<String> {
        let text = fs::read_to_string(self.block().join(name).join(file)).ok()?;
        Some(text.trim_end().to_owned())
    }
}

fn names(folder: &Path) -> Option<Vec<String>> {
    let entries = fs::read_dir(folder).ok()?;
    let mut names: Vec<String> =
        entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect();
    names.sort();
    Some(names)
}

/// The mount that a folder lies in: the longest path, and of two at one place the later one.
fn mount_of(folder: &Path, mounts: &str) -> Option<Mount> {
    let mut best: Option<(usize, Mount)> = None;
    for line in mounts.lines() {
        let Some((point, mount)) = parse(line) else { continue };
        let length = point.components().count();
        if folder.starts_with(&point) && best.as_ref().is_none_or(|(known, _)| length >= *known) {
            best = Some((length, mount));
        }
    }
    best.map(|(_, mount)| mount)
}

/// `id parent major:minor root point options [optional ...] - kind source options`
fn parse(line: &str) -> Option<(PathBuf, Mount)> {
    let (place, what) = line.split_once(" - ")?;
    let mut place = place.split(' ').skip(2);
    let device = place.next()?.to_owned();
    let point = unescape(place.nth(1)?);
    let mut what = what.split(' ');
    let kind = what.next()?.to_owned();
    Some((point.into(), Mount { device, kind, source: unescape(what.next()?) }))
}

/// Blanks, tabs, line ends and backslashes stand as three octal digits.
fn unescape(text: &str) -> String {
    let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")];
    escapes.iter().fold(text.to_owned(), |text, (code, letter)| text.replace(code, letter))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// A machine that does not exist, with a data folder.
    struct Tree(tempfile::TempDir);

    impl Tree {
        fn new() -> Self {
            let tree = Self(tempfile::tempdir().unwrap());
            for folder in ["sys/class/block", "sys/fs/btrfs", "my data/node"] {
                fs::create_dir_all(tree.at(folder)).unwrap();
            }
            tree
        }

        fn at(&self, path: &str) -> PathBuf {
            self.0.path().canonicalize().unwrap().join(path)
        }

        fn file(&self, path: &str, text: &str) {
            fs::create_dir_all(self.at(path).parent().unwrap()).unwrap();
            fs::write(self.at(path), format!("{text}\n")).unwrap();
        }

        /// `path` is that of the device below `sys/devices`, as `sda/sda1`.
        fn device(&self, path: &str, dev: &str, uuid: Option<&str>, below: &[&str]) {
            let place = format!("sys/devices/{path}");
            let name = path.rsplit('/').next().unwrap();
            self.file(&format!("{place}/dev"), dev);
            if path.contains('/') {
                self.file(&format!("{place}/partition"), "1");
            }
            if let Some(uuid) = uuid {
                self.file(&format!("{place}/dm/uuid"), uuid);
                self.file(&format!("{place}/dm/name"), &format!("mapped-{name}"));
            }
            for each in below {
                fs::create_dir_all(self.at(&format!("{place}/slaves/{each}"))).unwrap();
            }
            symlink(self.at(&place), self.at("sys/class/block").join(name)).unwrap();
        }

        fn found(&self, device: &str, kind: &str, source: &str) -> DiskEncryption {
            let point = self.at("my data").display().to_string().replace(' ', "\\040");
            self.file(
                "mounts",
                &format!(
                    "21 1 8:9 / / rw - ext4 /dev/sdz rw\n\
                     22 21 {device} / {point} rw,noatime shared:1 master:2 - {kind} {source} rw\n\
                     23 21 8:9 / {point}-other rw - ext4 /dev/sdz rw\nnoise"
                ),
            );
            let machine = Machine { mounts: self.at("mounts"), sys: self.at("sys") };
            machine.below(&self.at("my data/node"))
        }
    }

    const LUKS: Option<&str> = Some("CRYPT-LUKS2-0123-home");

    #[test]
    fn encryption_is_found_at_any_depth() {
        let tree = Tree::new();
        tree.device("sda", "8:0", None, &[]);
        tree.device("sda/sda1", "8:1", None, &[]);
        tree.device("dm-0", "253:0", LUKS, &["sda1"]);
        tree.device("dm-1", "253:1", Some("LVM-abc"), &["dm-0"]);
        tree.device("dm-2", "253:2", Some("LVM-def"), &["sda1"]);
        tree.device("dm-3", "253:3", LUKS, &["dm-2"]);
        tree.device("dm-4", "253:4", Some("CRYPT-VERITY-abc-x"), &["sda1"]);
        let found = |device| tree.found(device, "ext4", "/dev/any");
        for device in ["253:0", "253:1", "253:3"] {
            assert_eq!(found(device), DiskEncryption::On, "{device}");
        }
        for device in ["8:0", "8:1", "253:2", "253:4"] {
            assert_eq!(found(device), DiskEncryption::Off, "{device}");
        }
    }

    #[test]
    fn a_mirror_with_one_open_half_is_open() {
        let tree = Tree::new();
        tree.device("sda", "8:0", None, &[]);
        tree.device("sdb", "8:16", None, &[]);
        tree.device("dm-0", "253:0", LUKS, &["sda"]);
        tree.device("dm-1", "253:1", LUKS, &["sdb"]);
        tree.device("md0", "9:0", None, &["dm-0", "sdb"]);
        tree.device("md1", "9:1", None, &["dm-0", "dm-1"]);
        tree.device("md1/md1p1", "259:0", None, &[]);
        assert_eq!(tree.found("9:0", "xfs", "/dev/md0"), DiskEncryption::Off);
        assert_eq!(tree.found("9:1", "xfs", "/dev/md1"), DiskEncryption::On);
        assert_eq!(tree.found("259:0", "xfs", "/dev/md1p1"), DiskEncryption::On);

        fs::create_dir_all(tree.at("sys/fs/btrfs/one/devices/dm-0")).unwrap();
        fs::create_dir_all(tree.at("sys/fs/btrfs/two/devices/dm-1")).unwrap();
        fs::create_dir_all(tree.at("sys/fs/btrfs/two/devices/sdb")).unwrap();
        let btrfs = |source| tree.found("0:44", "btrfs", source);
        assert_eq!(btrfs("/dev/mapper/mapped-dm-0"), DiskEncryption::On);
        assert_eq!(btrfs("/dev/sdb"), DiskEncryption::Off);
        assert_eq!(btrfs("/dev/sdc"), DiskEncryption::Unknown);
    }

    #[test]
    fn what_cannot_be_told_is_said_to_be_unknown() {
        let tree = Tree::new();
        tree.device("dm-0", "253:0", Some("other-1"), &["sda"]);
        tree.device("dm-1", "253:1", Some("LVM-1"), &["dm-1"]);
        tree.device("dm-2", "253:2", Some("LVM-1"), &[]);
        tree.device("loop0", "7:0", None, &[]);
        tree.file("sys/devices/loop0/loop/backing_file", "/somewhere/disk.img");
        for (device, kind) in [
            ("0:50", "overlay"),
            ("0:51", "nfs4"),
            ("8:0", "ext4"),
            ("253:0", "ext4"),
            ("253:1", "ext4"),
            ("253:2", "ext4"),
            ("7:0", "ext4"),
        ] {
            assert_eq!(tree.found(device, kind, "any"), DiskEncryption::Unknown, "{device}");
        }
        let nowhere = Machine { mounts: tree.at("none"), sys: tree.at("none") };
        assert_eq!(nowhere.below(&tree.at("my data")), DiskEncryption::Unknown);
        assert_eq!(disk_encryption(&tree.at("not there")), DiskEncryption::Unknown);
    }

    #[test]
    fn the_nearest_and_latest_mount_counts() {
        let mounts = "1 0 8:1 / / rw - ext4 a rw\n2 1 8:2 / /srv rw - ext4 b rw\n\
                      3 2 8:3 / /srv rw - ext4 c rw\n4 1 8:4 / /srv/other rw - ext4 d rw";
        let device = |folder: &str| mount_of(Path::new(folder), mounts).unwrap().device;
        assert_eq!(device("/srv/data"), "8:3");
        assert_eq!(device("/srv/other/data"), "8:4");
        assert_eq!(device("/srvice"), "8:1");
    }
}
