import SwarmCore

/// A template in a service's spec or in a config.
///
/// It ends with a bounded result or an error, and a text without an action stays as it is.
func fuzzTemplate(_ input: [UInt8]) {
    let text = Array(input)
    var spec = ServiceSpec()
    spec.annotations = Annotations(name: "web", labels: ["a": "1", "b": ""])
    var expander = TemplateExpander(TemplateContext(checking: spec)) { _, name in Array(name.utf8) }
    guard let result = try? expander.expand(Template(text, readsFiles: true)) else { return }
    invariant(result.count <= TemplateExpander.bytesMax, "\(result.count) bytes")
    invariant(text.contains(UInt8(ascii: "{")) || result == text, "\(text) became \(result)")
}
