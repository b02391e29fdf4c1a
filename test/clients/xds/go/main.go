// Calls the target in its argument until its input ends. test/xds/grpc-client.ts describes the output.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
)

// rawCodec passes the bytes of a message unchanged.
type rawCodec struct{}

func (rawCodec) Name() string                    { return "proto" }
func (rawCodec) Marshal(any) ([]byte, error)     { return nil, nil }
func (rawCodec) Unmarshal(b []byte, v any) error { *v.(*string) = string(b); return nil }

func call(conn *grpc.ClientConn, number int, done chan<- struct{}) {
	defer close(done)
	start := time.Now().UnixMilli()
	var result string
	if err := conn.Invoke(context.Background(), "/test.Backend/Name", "", &result, grpc.ForceCodec(rawCodec{})); err != nil {
		result = fmt.Sprintf("failed %q", err)
	}
	fmt.Println(number, start, result)
}

func main() {
	conn, err := grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	for number := 0; ; number++ {
		done := make(chan struct{})
		go call(conn, number, done)
		if number%8 > 0 {
			continue
		}
		select {
		case <-done:
		case <-time.After(50 * time.Millisecond):
		}
		time.Sleep(20 * time.Millisecond)
	}
}
