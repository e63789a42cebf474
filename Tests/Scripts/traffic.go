// Traffic for bench-network.
//
//	traffic serve              answers HTTP on port 80, finishes its requests on SIGTERM, and discards TCP on port 9
//	traffic ask RATE ADDRESS…  asks the addresses in turn, a connection each, until its input ends; prints "LOST ALL"
//	traffic pour HOST SECONDS  sends to port 9; prints Mbit/s
//	traffic time ADDRESS       makes 1,000 connections, one after the other; prints the nanoseconds of one
//
// It speaks HTTP by hand, since net/http would take most of the two cores at 2,000 connections a second.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const answer, timeout = "HTTP/1.0 200 OK\r\n\r\n", 5 * time.Second

func main() {
	// More threads would spend the time on waking each other.
	runtime.GOMAXPROCS(1)
	switch os.Args[1] {
	case "serve":
		serve()
	case "ask":
		ask(must(strconv.Atoi(os.Args[2])), os.Args[3:])
	case "time":
		began := time.Now()
		for i := 0; i < 1000; i++ {
			must(0, get(os.Args[2]))
		}
		fmt.Println(time.Since(began).Nanoseconds() / 1000)
	case "pour":
		pour(os.Args[2], must(strconv.Atoi(os.Args[3])))
	}
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func serve() {
	stopped, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	sink := must(net.Listen("tcp", ":9"))
	go func() {
		for {
			go io.CopyBuffer(struct{ io.Writer }{io.Discard}, must(sink.Accept()), make([]byte, 1<<18))
		}
	}()
	web := must(net.Listen("tcp", ":80")).(*net.TCPListener)
	go func() { <-stopped.Done(); web.SetDeadline(time.Now()) }()
	var requests sync.WaitGroup
	handle := func(connection net.Conn) {
		defer requests.Done()
		defer connection.Close()
		connection.SetDeadline(time.Now().Add(timeout))
		if _, err := connection.Read(make([]byte, 512)); err == nil {
			io.WriteString(connection, answer)
		}
	}
	for connection, err := web.Accept(); err == nil; connection, err = web.Accept() {
		requests.Add(1)
		go handle(connection)
	}
	// Connections that wait in the kernel's queue are requests too; closing would reset them.
	must(web.SyscallConn()).Control(func(listener uintptr) {
		for {
			waiting, _, err := syscall.Accept(int(listener))
			if err != nil {
				return
			}
			requests.Add(1)
			go handle(must(net.FileConn(os.NewFile(uintptr(waiting), "client"))))
		}
	})
	web.Close()
	requests.Wait()
}

func get(address string) error {
	connection, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return err
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(timeout))
	io.WriteString(connection, "GET / HTTP/1.0\r\n\r\n")
	reply, err := io.ReadAll(connection)
	if err == nil && string(reply) != answer {
		return fmt.Errorf("%s answered %q", address, reply)
	}
	return err
}

func ask(rate int, addresses []string) {
	var isOver atomic.Bool
	var lost atomic.Int64
	var requests sync.WaitGroup
	go func() { io.Copy(io.Discard, os.Stdin); isOver.Store(true) }()
	began, count := time.Now(), 0
	for ; !isOver.Load(); count++ {
		time.Sleep(time.Until(began.Add(time.Duration(count) * time.Second / time.Duration(rate))))
		requests.Add(1)
		go func(address string) {
			defer requests.Done()
			if err := get(address); err != nil && lost.Add(1) <= 10 {
				log.Print(err)
			}
		}(addresses[count%len(addresses)])
	}
	requests.Wait()
	fmt.Println(lost.Load(), count)
}

func pour(host string, seconds int) {
	connection := must(net.DialTimeout("tcp", host+":9", 2*time.Second))
	block, began, sent := make([]byte, 1<<18), time.Now(), 0
	for time.Since(began) < time.Duration(seconds)*time.Second {
		sent += must(connection.Write(block))
	}
	fmt.Printf("%.0f\n", float64(sent)*8/1e6/time.Since(began).Seconds())
}
