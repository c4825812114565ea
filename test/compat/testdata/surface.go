// This file replaces cmd/hexrd/main.go in a build of each tree (go run -overlay). It prints the commands, flags and
// protos of that tree, one fact a line, so that a compatible change only adds lines.
package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

func main() {
	surfaceOfCommand(newRootCommand())
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		f := protodesc.ToFileDescriptorProto(file)
		if strings.HasPrefix(f.GetOptions().GetGoPackage(), "github.com/hexrdev/hexrd/") {
			fmt.Println("file", f.GetName())
			surfaceOfTypes(f.GetPackage(), f.GetMessageType(), f.GetEnumType())
			surfaceOfServices(f.GetPackage(), f.GetService())
		}
		return true
	})
}

func surfaceOfCommand(cmd *cobra.Command) {
	path := cmd.CommandPath()
	fmt.Println("command", path)
	for _, alias := range cmd.Aliases {
		fmt.Println("alias", alias, "of", path)
	}
	flag := func(f *pflag.Flag) {
		fmt.Printf("flag %s --%s: %s, default %q, without a value %q\n", path, f.Name, f.Value.Type(), f.DefValue, f.NoOptDefVal)
		if f.Value.Type() == "stringArray" && f.DefValue == "[]" { // it can also be given once, and never splits its value
			fmt.Printf("flag %s --%s: string, default %q, without a value %q\n", path, f.Name, "", f.NoOptDefVal)
		}
		if f.Shorthand != "" {
			fmt.Printf("flag %s -%s: --%s\n", path, f.Shorthand, f.Name)
		}
		if f.Annotations[cobra.BashCompOneRequiredFlag] == nil {
			fmt.Printf("flag %s --%s: optional\n", path, f.Name)
		}
	}
	cmd.LocalFlags().VisitAll(flag)
	cmd.InheritedFlags().VisitAll(flag)
	for _, sub := range cmd.Commands() {
		surfaceOfCommand(sub)
	}
}

func surfaceOfTypes(parent string, messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) {
	for _, m := range messages {
		name := parent + "." + m.GetName()
		fmt.Println("message", name)
		for _, f := range m.GetField() {
			oneof := ""
			if f.OneofIndex != nil { // also set for the keyword optional
				oneof = " in oneof " + m.GetOneofDecl()[f.GetOneofIndex()].GetName()
			}
			fmt.Printf("field %s.%s = %d: %s %s%s%s, JSON %s\n", name, f.GetName(), f.GetNumber(), f.GetLabel(), f.GetType(), f.GetTypeName(), oneof, f.GetJsonName())
		}
		surfaceOfTypes(name, m.GetNestedType(), m.GetEnumType())
	}
	for _, e := range enums {
		for _, v := range e.GetValue() {
			fmt.Printf("enum %s.%s.%s = %d\n", parent, e.GetName(), v.GetName(), v.GetNumber())
		}
	}
}

func surfaceOfServices(parent string, services []*descriptorpb.ServiceDescriptorProto) {
	stream := map[bool]string{true: "stream "}
	for _, s := range services {
		for _, m := range s.GetMethod() {
			fmt.Printf("rpc %s.%s.%s(%s%s) returns (%s%s)\n", parent, s.GetName(), m.GetName(),
				stream[m.GetClientStreaming()], m.GetInputType(), stream[m.GetServerStreaming()], m.GetOutputType())
		}
	}
}
