// Benchmarks use this module too, and the static Swift runtime has no Testing.
#if canImport(Testing)
import Foundation
import Testing

/// A question and the result that every resolver must get.
package struct Question: Sendable {
    package enum Kind: String, Sendable {
        case a = "A"
        case aaaa = "AAAA"
        case ptr = "PTR"
        case srv = "SRV"
    }

    package let what: String
    package let name: String
    package let kind: Kind
    package let code: String
    package let data: Set<String>

    package init(_ what: String, _ name: String, _ kind: Kind, _ data: Set<String>) {
        self.what = what
        self.name = name
        self.kind = kind
        code = "NOERROR"
        self.data = data
    }

    /// A question with the answer NXDOMAIN.
    package init(absent what: String, _ name: String, _ kind: Kind) {
        self.what = what
        self.name = name
        self.kind = kind
        code = "NXDOMAIN"
        data = []
    }

    /// The address in a reverse name.
    package var address: String {
        name.split(separator: ".").prefix(4).reversed().joined(separator: ".")
    }
}

/// The result of a resolver: the response code if it shows one, and the data of the answer.
package struct Answer: Hashable, Sendable {
    package var code: String?
    package var data: Set<String>

    package init(code: String?, data: Set<String>) {
        self.code = code
        self.data = data
    }
}

/// A real resolver from another project, as a program.
package struct Resolver: Sendable, CustomTestStringConvertible {
    package let testDescription: String
    /// The program that it needs.
    package let tool: String
    /// The types for which it can ask.
    package var kinds: Set<Question.Kind> = [.a, .aaaa, .ptr, .srv]
    /// Whether it distinguishes NXDOMAIN from NODATA.
    package var tellsCode = true
    package let words: @Sendable (Question) -> [String]
    package let read: @Sendable (Outcome) -> Answer

    private init(
        _ description: String,
        _ tool: String,
        words: @escaping @Sendable (Question) -> [String],
        read: @escaping @Sendable (Outcome) -> Answer = { Resolver.sections($0) }
    ) {
        testDescription = description
        self.tool = tool
        self.words = words
        self.read = read
    }

    package static let all: [Resolver] =
        diggers("dig", ["+tcp"], ["+bufsize=512"], ["+noedns"], ["+dnssec", "+tcp"])
        + diggers("kdig", ["+tcp"], ["+edns=0"]) + [
            Resolver("drill", "drill") { ["drill", "@127.0.0.11", $0.name, $0.kind.rawValue] },
            Resolver("drill -t", "drill") {
                ["drill", "-t", "@127.0.0.11", $0.name, $0.kind.rawValue]
            },
            python("udp"), python("tcp"), ahosts, hosts, nslookup,
        ]

    /// dig or a similar program, once without flags and once with each of these lists.
    private static func diggers(_ tool: String, _ flags: [String]...) -> [Resolver] {
        ([[]] + flags).map { flags in
            Resolver(([tool] + flags).joined(separator: " "), tool) {
                [tool, "@127.0.0.11", "+time=3", "+retry=0"] + flags + [$0.name, $0.kind.rawValue]
            }
        }
    }

    private static func python(_ transport: String) -> Resolver {
        Resolver("dnspython over \(transport)", Tool.python) {
            [Tool.python, Repository.fixture("resolve.py"), transport, $0.name, $0.kind.rawValue]
        } read: { outcome in
            Answer(code: code(outcome), data: Set(outcome.lines.dropFirst().map(withoutDot)))
        }
    }

    /// glibc: getaddrinfo.
    private static var ahosts: Resolver {
        var resolver = Resolver("glibc getent ahosts", "getent") { question in
            ["getent", question.kind == .aaaa ? "ahostsv6" : "ahostsv4", question.name]
        } read: { outcome in
            // The library itself maps IPv4 addresses to IPv6 (AI_V4MAPPED).
            let addresses = outcome.lines.compactMap { fields($0).first }
            return Answer(code: nil, data: Set(addresses.filter { !$0.hasPrefix("::ffff:") }))
        }
        resolver.kinds = [.a, .aaaa]
        resolver.tellsCode = false
        return resolver
    }

    /// glibc: gethostbyaddr and gethostbyname2.
    private static var hosts: Resolver {
        var resolver = Resolver("glibc getent hosts", "getent") { question in
            ["getent", "hosts", question.kind == .ptr ? question.address : question.name]
        } read: { outcome in
            let isReverse = outcome.lines.first.map { fields($0).last?.contains(".mynet") }
            return Answer(
                code: nil,
                data: Set(
                    outcome.lines.compactMap { line in
                        isReverse == true ? fields(line).last : fields(line).first
                    }
                )
            )
        }
        resolver.kinds = [.ptr]
        resolver.tellsCode = false
        return resolver
    }

    private static var nslookup: Resolver {
        Resolver("busybox nslookup", "busybox") { question in
            ["busybox", "nslookup", "-type=\(question.kind.rawValue)", question.name, "127.0.0.11"]
        } read: { outcome in
            let data = outcome.lines.compactMap { line -> String? in
                for mark in ["name = ", "service = "] {
                    if let found = line.range(of: mark) { return String(line[found.upperBound...]) }
                }
                return line.hasPrefix("Address: ") ? String(line.dropFirst(9)) : nil
            }
            let isAbsent = outcome.output.contains("NXDOMAIN")
            return Answer(code: isAbsent ? "NXDOMAIN" : "NOERROR", data: Set(data.map(withoutDot)))
        }
    }

    /// The answer section of dig, kdig and drill.
    private static func sections(_ outcome: Outcome) -> Answer {
        var data: Set<String> = []
        var isAnswer = false
        for line in outcome.output.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.hasPrefix(";;") || line.isEmpty {
                isAnswer = line == ";; ANSWER SECTION:"
            } else if isAnswer {
                data.insert(withoutDot(fields(line).dropFirst(4).joined(separator: " ")))
            }
        }
        return Answer(code: code(outcome), data: data)
    }

    private static func code(_ outcome: Outcome) -> String? {
        for mark in ["status: ", "rcode: "] {
            guard let found = outcome.output.range(of: mark) else { continue }
            return String(outcome.output[found.upperBound...].prefix { $0.isLetter })
        }
        return nil
    }

    private static func fields(_ line: some StringProtocol) -> [String] {
        line.split { $0.isWhitespace }.map { String($0) }
    }

    private static func withoutDot(_ text: String) -> String {
        text.hasSuffix(".") ? String(text.dropLast()) : text
    }
}
#endif
