import SwarmCore
import Testing

/// `DifferentialTests` compares `fixtures/differential/templates.txt` with dockerd.
@Suite("Templates")
struct TemplateTests {
    private func expand(_ text: String) throws(TemplateError) -> String {
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: "web", labels: ["b": "2", "a": "1"])
        var expander = TemplateExpander(TemplateContext(checking: spec))
        return String(decoding: try expander.expand(Template(Array(text.utf8))), as: UTF8.self)
    }

    @Test(arguments: [
        (#"{{if eq .Task.Slot "2"}}a{{else if eq .Task.Slot "0" "1"}}b{{else}}c{{end}}"#, "b"),
        (#"{{range $k, $v := .Service.Labels}}{{$k}}={{$v}};{{end}}"#, "a=1;b=2;"),
        (#"{{.Service.Labels.a}}{{index .Service.Labels "none"}}{{len .Service.Labels}}"#, "12"),
        (#"{{.Service.Name | printf "%-4s|%03d|%q" "x" 7}}"#, #"x   |007|"web""#),
        (#"a {{- " b " -}} c{{/* no */}}"#, "a b c"),
        (#"{{"{{"}}{{`}}`}}"#, "{{}}"),
        (#"{{$x := 1}}{{range 5}}{{if gt . 2}}{{break}}{{end}}{{$x = .}}{{end}}{{$x}}"#, "2"),
        (#"{{define "n"}}<{{.}}>{{end}}{{template "n" .Task.Slot}}"#, "<1>"),
        (#"{{or "" (and 1 "x") (index "" 9)}}"#, "x"),
    ])
    func results(text: String, result: String) throws { #expect(try expand(text) == result) }

    @Test(
        "printf writes what Go's does",
        arguments: [
            (#""%.0f %.0f %.1f %.2f %.0f" 2.5 3.5 0.25 2.675 0.4"#, "2 4 0.2 2.67 0"),
            (
                #""%e %.2E %.0e %10.3f" 1234.5678 0.00012 95.0 -9.9996"#,
                "1.234568e+03 1.20E-04 1e+02    -10.000"
            ),
            (
                #""%g %g %g %.3g %.3g %G" 1234567.0 100000.0 0.00001 1234.5 1.5 1e-10"#,
                "1.234567e+06 100000 1e-05 1.23e+03 1.5 1E-10"
            ),
            (
                #""%f %v %v %.12f" 1e15 1e21 0.1 0.1"#,
                "1000000000000000.000000 1e+21 0.1 0.100000000000"
            ),
            (#""%*d|%-*d|%*d|%.*f" 4 1 3 2 -3 5 1 2.25"#, "   1|2  |5  |2.2"),
            (#""%*d|%[2]*[1]d" "x" 3"#, "%!(BADWIDTH)3|%!d(string=  x)"),
            (#""%+v %#v %+d" 1 "a" 2"#, #"1 "a" +2"#),
            (#""%q %[1]s" .Service.Labels"#, #"map["a":"1" "b":"2"] map[a:1 b:2]"#),
            (#""%#v" .Service.Labels"#, #"map[string]string{"a":"1", "b":"2"}"#),
        ]
    )
    func printing(arguments: String, result: String) throws {
        #expect(try expand("{{printf \(arguments)}}") == result)
    }

    @Test(arguments: [
        ("{{.Task.Slott}}", "can't evaluate field Slott; there are ID, Name, Slot"),
        ("{{.Service.Labels.c}}", #"map has no entry for key "c""#),
        ("{{eq .Task.Slot 1}}", "incompatible types for comparison: string and int"),
        ("{{.Task.Slot", "unclosed action"),
        ("{{(1}}", "unclosed left paren"),
        ("{{$x}}", #"undefined variable "$x""#),
        ("{{end}}", "unexpected {{end}}"),
        ("{{}}", "missing value for command"),
        (#"{{secret "a"}}"#, #"function "secret" not defined"#),
    ])
    func mistakes(text: String, reason: String) {
        #expect(throws: TemplateError(reason)) { try expand(text) }
    }

    @Test(
        "depth, output and steps are bounded",
        arguments: [
            ("{{" + String(repeating: "(", count: 10_000) + "}}", "nested"),
            (String(repeating: "{{if 1}}", count: 10_000), "nested"),
            (#"{{define "a"}}{{template "a"}}{{end}}{{template "a"}}"#, "nested"),
            (#"{{printf "%999999999d" 1}}"#, "bytes"),
            (#"{{$x := "ab"}}{{range 64}}{{$x = print $x $x}}{{end}}"#, "bytes"),
            ("{{range 9223372036854775807}}{{end}}", "steps"),
        ]
    )
    func limits(text: String, word: String) {
        let error = #expect(throws: TemplateError.self) { try expand(text) }
        #expect(error?.description.contains(word) == true)
    }

    @Test("a task keeps an unclosed action as text, as earlier versions did")
    func unclosed() throws {
        var spec = ContainerSpec()
        spec.environment = ["A={{.Task.Slot}} {{ b", "{{B}}=1"]
        let id = try #require(TaskID("t1"))
        let task = SwarmTask(id: id, meta: Meta(), template: Shared(TaskTemplate()), slot: 3)
        let context = TemplateContext(task, on: .none, hostname: "", platform: Platform())
        #expect(try context.expand(spec).environment == ["A=3 {{ b", "{{B}}=1"])
    }
}
