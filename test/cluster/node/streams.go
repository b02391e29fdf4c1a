package main

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"syscall"

	"github.com/creack/pty"
	"github.com/virtual-kubelet/virtual-kubelet/errdefs"
	"github.com/virtual-kubelet/virtual-kubelet/node/api"
	utilexec "k8s.io/utils/exec"
)

// RunInContainer runs the command of `kubectl exec`.
func (p *provider) RunInContainer(
	ctx context.Context, namespace, name, containerName string, argv []string, streams api.AttachIO,
) error {
	found, err := p.find(namespace, name)
	if err != nil {
		return err
	}
	at, err := found.container(containerName)
	if err != nil {
		return err
	}
	command, err := at.execCommand(ctx, argv)
	if err != nil {
		return err
	}
	if streams.TTY() {
		err = runInTerminal(found.box, command, streams)
	} else {
		err = runWithStreams(found.box, command, streams)
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return utilexec.CodeExitError{Err: err, Code: exit.ExitCode()}
	}
	return err
}

func (p *pod) container(name string) (*container, error) {
	for _, each := range p.containers {
		if each.spec.Name == name {
			return each, nil
		}
	}
	return nil, errdefs.NotFoundf("the pod has no container %s", name)
}

func runWithStreams(box *sandbox, command *exec.Cmd, streams api.AttachIO) error {
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }
	if output := streams.Stdout(); output != nil {
		command.Stdout = output
	}
	if output := streams.Stderr(); output != nil {
		command.Stderr = output
	}
	if input := streams.Stdin(); input != nil {
		// Not command.Stdin: Wait would then wait for the client to close its input.
		pipe, err := command.StdinPipe()
		if err != nil {
			return err
		}
		go func() {
			_, _ = io.Copy(pipe, input)
			_ = pipe.Close()
		}()
	}
	if err := box.start(command); err != nil {
		return err
	}
	return command.Wait()
}

func runInTerminal(box *sandbox, command *exec.Cmd, streams api.AttachIO) error {
	terminal, end, err := pty.Open()
	if err != nil {
		return err
	}
	defer terminal.Close()
	command.Stdin, command.Stdout, command.Stderr = end, end, end
	command.Env = append(command.Env, "TERM=xterm")
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	err = box.start(command)
	_ = end.Close()
	if err != nil {
		return err
	}
	go func() {
		for size := range streams.Resize() {
			_ = pty.Setsize(terminal, &pty.Winsize{Rows: size.Height, Cols: size.Width})
		}
	}()
	if input := streams.Stdin(); input != nil {
		go func() { _, _ = io.Copy(terminal, input) }()
	}
	copied := make(chan struct{})
	go func() {
		if output := streams.Stdout(); output != nil {
			_, _ = io.Copy(output, terminal) // Ends with an error when the last process has closed the terminal.
		}
		close(copied)
	}()
	err = command.Wait()
	<-copied
	return err
}

// AttachToContainer sends what a container prints from now on.
func (p *provider) AttachToContainer(
	ctx context.Context, namespace, name, containerName string, streams api.AttachIO,
) error {
	logs, err := p.GetContainerLogs(ctx, namespace, name, containerName, api.ContainerLogOpts{Follow: true})
	if err != nil {
		return err
	}
	defer logs.Close()
	_, err = io.Copy(streams.Stdout(), logs)
	return err
}

// PortForward connects a stream with a port of a pod.
func (p *provider) PortForward(
	_ context.Context, namespace, name string, port int32, stream io.ReadWriteCloser,
) error {
	found, err := p.find(namespace, name)
	if err != nil {
		return err
	}
	connection, err := found.box.dial(port)
	if err != nil {
		return err
	}
	defer connection.Close()
	go func() {
		_, _ = io.Copy(connection, stream)
		if half, ok := connection.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
	}()
	_, err = io.Copy(stream, connection)
	return err
}
