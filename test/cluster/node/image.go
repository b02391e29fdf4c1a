package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// image is an unpacked container image. All fields but Layers are those of an OCI image configuration.
type image struct {
	// Layers are folders, the lowest first.
	Layers     []string
	Entrypoint []string
	Cmd        []string
	Env        []string
	User       string
}

// findImage reads NAME:TAG.json, or else NAME.json, and ignores the registry. It returns nil if the folder has neither.
func findImage(folder, reference string) (*image, error) {
	if folder == "" {
		return nil, nil
	}
	tagged, _, _ := strings.Cut(path.Base(reference), "@")
	name, _, _ := strings.Cut(tagged, ":")
	for _, file := range []string{tagged, name} {
		text, err := os.ReadFile(filepath.Join(folder, file+".json"))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found := &image{}
		return found, json.Unmarshal(text, found)
	}
	return nil, nil
}

// launch describes the process that `node enter` starts.
type launch struct {
	Layers   []string
	Scratch  string
	Mounts   []mount
	ReadOnly bool
	UID, GID int
	Groups   []int
	Argv     []string
}

type mount struct {
	Source, Target string
	ReadOnly       bool
}

// sharedPaths are the files of this machine that every container has.
var sharedPaths = []string{"/proc", "/dev/null", "/dev/random", "/dev/urandom", "/etc/resolv.conf", "/sys/devices/system/cpu"}

func (i *image) hasShell() bool {
	return slices.ContainsFunc(i.Layers, func(layer string) bool {
		_, err := os.Lstat(filepath.Join(layer, "bin/sh"))
		return err == nil
	})
}

// imageCommand returns a command that runs in the files of the container's image. Such commands share only the volumes.
func (c *container) imageCommand(ctx context.Context, argv []string) (*exec.Cmd, error) {
	spec, err := c.resolveVariables()
	if err != nil {
		return nil, err
	}
	variables := slices.Concat(c.image.Env, c.apiVariables, []string{"HOSTNAME=" + c.pod.Name}, specVariables(spec, c.pod))
	plan := launch{Layers: c.image.Layers, Scratch: c.logFile + ".root"}
	if err := plan.setSecurityContext(c); err != nil {
		return nil, err
	}
	for _, argument := range argv {
		plan.Argv = append(plan.Argv, expand(argument, variables))
	}
	for _, shared := range sharedPaths {
		plan.Mounts = append(plan.Mounts, mount{Source: shared, Target: shared})
	}
	for _, each := range c.spec.VolumeMounts {
		source := filepath.Join(c.volumes.folder, each.Name, each.SubPath)
		plan.Mounts = append(plan.Mounts, mount{Source: source, Target: each.MountPath, ReadOnly: each.ReadOnly})
	}
	text, err := json.Marshal(plan)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, self, "enter", string(text))
	command.Env = variables
	return command, nil
}

// resolveVariables returns the container's spec with the values of the variables that refer to ConfigMaps.
func (c *container) resolveVariables() (*corev1.Container, error) {
	spec := c.spec.DeepCopy()
	for i, variable := range spec.Env {
		if variable.ValueFrom == nil || variable.ValueFrom.ConfigMapKeyRef == nil {
			continue
		}
		from := variable.ValueFrom.ConfigMapKeyRef
		source := corev1.ConfigMapProjection{Items: []corev1.KeyToPath{{Key: from.Key, Path: "value"}}, Optional: from.Optional}
		source.Name = from.Name
		found := contents{}
		if err := c.volumes.project(corev1.VolumeProjection{ConfigMap: &source}, found); err != nil {
			return nil, fmt.Errorf("variable %s: %w", variable.Name, err)
		}
		spec.Env[i].Value = found["value"]
	}
	return spec, nil
}

func (i *image) argv(spec *corev1.Container) []string {
	switch {
	case len(spec.Command) > 0:
		return slices.Concat(spec.Command, spec.Args)
	case len(spec.Args) > 0:
		return slices.Concat(i.Entrypoint, spec.Args)
	default:
		return slices.Concat(i.Entrypoint, i.Cmd)
	}
}

func (l *launch) setSecurityContext(c *container) error {
	var uid, gid int64
	if _, err := fmt.Sscanf(c.image.User, "%d:%d", &uid, &gid); err != nil {
		return fmt.Errorf("the user of an image must be UID:GID: got %q", c.image.User)
	}
	ofPod := ptr.Deref(c.pod.Spec.SecurityContext, corev1.PodSecurityContext{})
	own := ptr.Deref(c.spec.SecurityContext, corev1.SecurityContext{})
	l.UID = int(ptr.Deref(own.RunAsUser, ptr.Deref(ofPod.RunAsUser, uid)))
	l.GID = int(ptr.Deref(own.RunAsGroup, ptr.Deref(ofPod.RunAsGroup, gid)))
	l.ReadOnly = ptr.Deref(own.ReadOnlyRootFilesystem, false)
	if ofPod.FSGroup != nil {
		l.Groups = []int{int(*ofPod.FSGroup)}
	}
	if l.UID == 0 && ptr.Deref(own.RunAsNonRoot, ptr.Deref(ofPod.RunAsNonRoot, false)) {
		return errors.New("runAsNonRoot is set, but the container would run as root")
	}
	return nil
}

// enterImage mounts the files of a container in a new mount namespace, and replaces this process with the container's.
func enterImage() error {
	var plan launch
	if len(os.Args) != 3 || json.Unmarshal([]byte(os.Args[2]), &plan) != nil {
		return errors.New("usage: node enter JSON")
	}
	runtime.LockOSThread() // The new namespace belongs to this thread.
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	root, err := plan.mountRoot()
	if err != nil {
		return err
	}
	if err := errors.Join(
		unix.Chroot(root), unix.Chdir("/"), syscall.Setgroups(plan.Groups), syscall.Setgid(plan.GID), syscall.Setuid(plan.UID),
	); err != nil {
		return err
	}
	program, err := exec.LookPath(plan.Argv[0])
	if err != nil {
		return err
	}
	return syscall.Exec(program, plan.Argv, os.Environ())
}

func (l *launch) mountRoot() (string, error) {
	root, upper, work := l.Scratch+"/root", l.Scratch+"/upper", l.Scratch+"/work"
	if err := errors.Join(
		os.MkdirAll(l.Scratch, 0o755), unix.Mount("tmpfs", l.Scratch, "tmpfs", 0, ""),
		os.Mkdir(root, 0o755), os.Mkdir(upper, 0o755), os.Mkdir(work, 0o755),
	); err != nil {
		return "", err
	}
	slices.Reverse(l.Layers)
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", strings.Join(l.Layers, ":"), upper, work)
	if err := unix.Mount("overlay", root, "overlay", 0, options); err != nil {
		return "", fmt.Errorf("overlay with %s: %w", options, err)
	}
	for _, each := range l.Mounts {
		if err := each.bind(root); err != nil {
			return "", fmt.Errorf("%s: %w", each.Target, err)
		}
	}
	if l.ReadOnly {
		return root, makeReadOnly(root)
	}
	return root, nil
}

func (m mount) bind(root string) error {
	source, err := os.Stat(m.Source)
	if err != nil {
		return err
	}
	// os.Root refuses symbolic links that lead out of the image.
	files, err := os.OpenRoot(root)
	if err != nil {
		return err
	}
	defer files.Close()
	relative := filepath.Join(".", m.Target)
	if source.IsDir() {
		err = files.MkdirAll(relative, 0o755)
	} else {
		err = errors.Join(files.MkdirAll(filepath.Dir(relative), 0o755), files.WriteFile(relative, nil, 0o644))
	}
	if err != nil {
		return err
	}
	target := filepath.Join(root, relative)
	if err := unix.Mount(m.Source, target, "", unix.MS_BIND, ""); err != nil || !m.ReadOnly {
		return err
	}
	return makeReadOnly(target)
}

func makeReadOnly(target string) error {
	return unix.Mount("", target, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
}
