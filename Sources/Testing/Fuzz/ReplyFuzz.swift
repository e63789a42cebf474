import Base
import DNSWire
import NameServer
import Names

/// One reply from an upstream: parsed, and passed on to clients of every kind if it is accepted.
func fuzzReply(_ reply: [UInt8]) {
    guard let walked = try? ReplyWalker(reply.span) else { return }
    invariant(walked.questionEnd >= MessageSize.header + 5, "a question has five bytes")
    invariant(walked.questionEnd <= reply.count, "the question is inside the message")
    if let opt = walked.opt {
        invariant(opt.lowerBound >= walked.questionEnd, "OPT follows the question")
        invariant(opt.upperBound <= reply.count, "OPT is inside the message")
        invariant(opt.count >= MessageSize.opt, "OPT is whole")
    }
    for options in clients { forward(reply, walked, options) }
}

/// The additional sections of clients without EDNS, with the smallest size, and with the largest
/// size and the DO bit.
private let clients: [[UInt8]] = [
    [],
    [0, 0, 41, 0, 0, 0, 0, 0, 0, 0, 0],
    [0, 0, 41, 0xff, 0xff, 0, 0, 0x80, 0, 0, 0],
]

private func forward(_ reply: [UInt8], _ walked: ReplyWalker, _ additional: [UInt8]) {
    let asked = reply[MessageSize.header..<walked.questionEnd]
    let counts: [UInt8] = [0, 1, 0, 0, 0, 0, 0, additional.isEmpty ? 0 : 1]
    let query = [0xab, 0xcd, 1, 0x10] + counts + asked + additional
    guard let view = try? QueryView(query.span) else {
        fatalError("the question of an accepted reply can be asked")
    }
    let cached = UpstreamReply(reply.span, walked)
    for (transport, limit) in [
        (Transport.datagram, min(view.edns?.datagramMax ?? 512, MessageSize.datagramMax)),
        (.stream, MessageSize.streamMax),
    ] {
        let question = ForwardQuestion(
            view,
            over: transport,
            route: ForwardRoute(group: UpstreamGroup(id: 1, upstreams: [])),
            profile: .waggle
        )
        for age in [ForwardedReply.Age.fresh, .init(seconds: 9, isStale: true)] {
            let passed = ForwardedReply.bytes(cached, age, for: question)
            invariant(passed.count <= limit, "\(passed.count) bytes where \(limit) are taken")
            judge(passed, cached, view)
        }
        let failure = ForwardedReply.failure(ExtendedError(.noReachableAuthority), for: question)
        judge(failure, nil, view)
    }
}

private func judge(_ passed: [UInt8], _ cached: UpstreamReply?, _ query: borrowing QueryView) {
    guard let again = try? ReplyWalker(passed.span) else {
        fatalError("what is passed on is well formed: \(passed)")
    }
    invariant(again.id == 0xabcd, "the client's id")
    invariant(again.questionEnd == query.questionEnd, "the client's question")
    for index in MessageSize.header..<query.questionEnd {
        invariant(passed[index] == query.bytes[index], "the client's letters")
    }
    invariant((again.opt != nil) == (query.edns != nil), "OPT for who sent one")
    invariant(!again.flags.contains([.authoritative]), "never authoritative")
    guard let cached else { return }
    invariant(again.responseCode == cached.code & 15, "the upstream's code: \(cached.code)")
    invariant(again.answerCount <= Int(cached.answerCount), "no answer but the upstream's")
    if again.flags.contains(.truncated) { return }
    invariant(again.answerCount == Int(cached.answerCount), "every answer")
}
