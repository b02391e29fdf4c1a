package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	firstRestart = time.Second
	lastRestart  = 30 * time.Second
	volumeSync   = time.Second
)

// container runs the process of a container, and starts it again as the pod's restart policy says.
type container struct {
	spec    corev1.Container
	policy  corev1.RestartPolicy
	box     *sandbox
	pod     *corev1.Pod
	logFile string
	changed func()
	// A container without an image runs the programs of this machine, and has no volumes.
	image        *image
	volumes      *volumes
	apiVariables []string

	mutex    sync.Mutex
	process  *os.Process
	status   corev1.ContainerStatus
	stopping bool
	done     chan struct{}
}

func (c *container) run() {
	defer close(c.done)
	defer c.changed()
	if c.image != nil {
		c.waitForVolumes()
		go c.updateVolumes()
	}
	pause := firstRestart
	for {
		startedAt := time.Now()
		code, err := c.runOnce()
		if !c.recordEnd(startedAt, code, err) {
			return
		}
		c.changed()
		if time.Since(startedAt) > lastRestart {
			pause = firstRestart
		}
		time.Sleep(pause)
		pause = min(2*pause, lastRestart)
		c.mutex.Lock()
		isStopping := c.stopping
		c.mutex.Unlock()
		if isStopping {
			return
		}
	}
}

// waitForVolumes returns when all volumes are written, or the container is stopped.
func (c *container) waitForVolumes() {
	for err := c.volumes.sync(); err != nil; err = c.volumes.sync() {
		c.mutex.Lock()
		c.status.State.Waiting.Message = err.Error()
		isStopping := c.stopping
		c.mutex.Unlock()
		if isStopping {
			return
		}
		c.changed()
		time.Sleep(volumeSync)
	}
}

func (c *container) updateVolumes() {
	for {
		select {
		case <-c.done:
			return
		case <-time.After(volumeSync):
			_ = c.volumes.sync() // A volume whose source is gone keeps its files.
		}
	}
}

func (c *container) command() (*exec.Cmd, error) {
	if c.image != nil {
		return c.imageCommand(context.Background(), c.image.argv(&c.spec))
	}
	argv, err := commandOf(&c.spec)
	if err != nil {
		return nil, err
	}
	command := exec.Command(argv[0], argv[1:]...)
	command.Env = environment(&c.spec, c.pod)
	return command, nil
}

// execCommand returns the command for `kubectl exec` or a probe. Unless the image has a shell, it runs a program of this machine.
func (c *container) execCommand(ctx context.Context, argv []string) (*exec.Cmd, error) {
	if c.image != nil && c.image.hasShell() {
		return c.imageCommand(ctx, argv)
	}
	command := exec.CommandContext(ctx, argv[0], argv[1:]...)
	command.Env = environment(&c.spec, c.pod)
	return command, nil
}

// runOnce returns when the process has ended, with its exit code.
func (c *container) runOnce() (int, error) {
	command, err := c.command()
	if err != nil {
		return 127, err
	}
	log, err := os.OpenFile(c.logFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 128, err
	}
	defer log.Close()
	command.Stdout, command.Stderr = log, log
	// Without cgroups, Linux shares CPU time among sessions (sched(7), "The autogroup feature"). In the node's session, all pods together
	// would get only as much as one kube-proxy.
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	c.mutex.Lock()
	if c.stopping {
		c.mutex.Unlock()
		return 0, nil
	}
	if err := c.box.start(command); err != nil {
		c.mutex.Unlock()
		return 128, err
	}
	c.process = command.Process
	isStarted := true
	c.status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}}
	c.status.Ready, c.status.Started = !c.hasReadinessProbe(), &isStarted
	c.mutex.Unlock()
	c.changed()
	if c.hasReadinessProbe() {
		running, cancel := context.WithCancel(context.Background())
		defer cancel()
		go c.probeReadiness(running)
	}
	err = command.Wait()
	_ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL) // A container ends with its first process.
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		if signal := exit.Sys().(syscall.WaitStatus); signal.Signaled() {
			return 128 + int(signal.Signal()), nil
		}
		return exit.ExitCode(), nil
	}
	return 0, err
}

// recordEnd returns whether the container starts again.
func (c *container) recordEnd(startedAt time.Time, code int, err error) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	terminated := &corev1.ContainerStateTerminated{
		ExitCode:   int32(code),
		Reason:     "Completed",
		StartedAt:  metav1.NewTime(startedAt),
		FinishedAt: metav1.Now(),
	}
	if code != 0 {
		terminated.Reason = "Error"
	}
	if err != nil {
		terminated.Message = err.Error()
	}
	c.process = nil
	c.status.Ready = false
	isRestarted := !c.stopping &&
		(c.policy == corev1.RestartPolicyAlways || (c.policy == corev1.RestartPolicyOnFailure && code != 0))
	if !isRestarted {
		c.status.State = corev1.ContainerState{Terminated: terminated}
		return false
	}
	c.status.RestartCount++
	c.status.LastTerminationState = corev1.ContainerState{Terminated: terminated}
	c.status.State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: terminated.Message},
	}
	return true
}

// stop asks the process to end, and ends it when it takes longer than the grace period.
func (c *container) stop(grace time.Duration) {
	c.mutex.Lock()
	c.stopping = true
	process := c.process
	c.mutex.Unlock()
	if process == nil {
		return
	}
	_ = process.Signal(syscall.SIGTERM)
	select {
	case <-c.done:
	case <-time.After(grace):
		_ = process.Kill()
		<-c.done
	}
}

func (c *container) currentStatus() corev1.ContainerStatus {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return *c.status.DeepCopy()
}

// commandOf is the command and the arguments of a container, looked up on this machine. Arguments alone may be meant for the program of the
// image, which is not here.
func commandOf(spec *corev1.Container) ([]string, error) {
	argv := append(append([]string{}, spec.Command...), spec.Args...)
	if len(argv) == 0 {
		return serveCommand(spec)
	}
	path, err := exec.LookPath(argv[0])
	if err != nil && len(spec.Command) == 0 {
		return serveCommand(spec)
	}
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", spec.Name, err)
	}
	argv[0] = path
	return argv, nil
}

func serveCommand(spec *corev1.Container) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	argv := []string{self, "serve"}
	for _, port := range spec.Ports {
		argv = append(argv, fmt.Sprintf("%d/%s", port.ContainerPort, port.Protocol))
	}
	return argv, nil
}

// environment has what a shell needs, and the variables of the spec.
func environment(spec *corev1.Container, pod *corev1.Pod) []string {
	variables := []string{"PATH=" + os.Getenv("PATH"), "HOME=/root", "HOSTNAME=" + pod.Name, "POD_IPS=" + podIPs(pod)}
	return append(variables, specVariables(spec, pod)...)
}

// expand replaces each $(NAME) with the value of that variable.
func expand(text string, variables []string) string {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		text = strings.ReplaceAll(text, "$("+name+")", value)
	}
	return text
}

func specVariables(spec *corev1.Container, pod *corev1.Pod) (variables []string) {
	for _, variable := range spec.Env {
		value := variable.Value
		if variable.ValueFrom != nil && variable.ValueFrom.FieldRef != nil {
			value = fieldOf(pod, variable.ValueFrom.FieldRef.FieldPath)
		}
		variables = append(variables, variable.Name+"="+expand(value, variables))
	}
	return variables
}

// fieldOf reads a field as the downward API names it.
func fieldOf(pod *corev1.Pod, path string) string {
	switch path {
	case "metadata.name":
		return pod.Name
	case "metadata.namespace":
		return pod.Namespace
	case "metadata.uid":
		return string(pod.UID)
	case "spec.nodeName":
		return pod.Spec.NodeName
	case "spec.serviceAccountName":
		return pod.Spec.ServiceAccountName
	case "status.hostIP":
		return pod.Status.HostIP
	case "status.podIP":
		return pod.Status.PodIP
	case "status.podIPs":
		return podIPs(pod)
	}
	for prefix, values := range map[string]map[string]string{
		"metadata.labels['": pod.Labels, "metadata.annotations['": pod.Annotations,
	} {
		if key, isOne := strings.CutPrefix(path, prefix); isOne {
			return values[strings.TrimSuffix(key, "']")]
		}
	}
	return ""
}

func podIPs(pod *corev1.Pod) string {
	found := make([]string, 0, len(pod.Status.PodIPs))
	for _, address := range pod.Status.PodIPs {
		found = append(found, address.IP)
	}
	return strings.Join(found, ",")
}

func logFileOf(folder string, pod *corev1.Pod, name string) string {
	return filepath.Join(folder, fmt.Sprintf("%s_%s_%s.log", pod.Namespace, pod.Name, name))
}
