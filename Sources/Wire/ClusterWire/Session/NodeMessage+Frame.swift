package import Base
package import SwarmCore

extension NodeMessage: FrameMessage {
    private enum Kind: UInt8 {
        case askRoot = 1
        case join = 2
        case renew = 3
        case hello = 4
        case describe = 5
        case report = 6
        case beat = 7
        case leave = 8
        case openCall = 9
        case callFrame = 10
        case endCall = 11
        case attach = 12
        case enlist = 13
        case consensus = 14
        case requestCall = 15
        case drain = 16
        case confirm = 17
    }

    package static func bytesMax(ofKind kind: UInt8) -> Int? {
        switch Kind(rawValue: kind) {
        case .askRoot, .beat, .leave, .openCall, .drain, .confirm: 1 << 10
        case .join, .renew, .enlist, .consensus, .requestCall: 8 << 10
        // The managers' log keeps a description.
        case .hello, .describe, .endCall: 64 << 10
        case .attach: 512 << 10
        // A thousand statuses, and a line of a log.
        case .report, .callFrame: (1 << 20) + (1 << 10)
        case nil: nil
        }
    }

    package init(kind: UInt8, _ bytes: [UInt8], in range: Range<Int>) throws(WireFault) {
        switch Kind(rawValue: kind) {
        case .askRoot: self = .askRoot
        case .join: self = .join(try JoinRequest(wireBytes: bytes, in: range))
        case .renew: self = .renew(try BytesRecord(wireBytes: bytes, in: range).bytes)
        case .hello: self = .hello(try Hello(wireBytes: bytes, in: range))
        case .describe: self = .describe(try NodeDescription(wireBytes: bytes, in: range))
        case .report:
            let record = try ReportRecord(wireBytes: bytes, in: range)
            self = .report(record.number, record.reports)
        case .attach: self = .attach(try AttachRecord(wireBytes: bytes, in: range).requests)
        case .beat: self = .beat
        case .leave: self = .leave
        case .openCall: self = .openCall(try CallID(wireBytes: bytes, in: range))
        case .callFrame: self = .callFrame(try CallFrame(wireBytes: bytes, in: range))
        case .endCall: self = .endCall(try TextRecord(wireBytes: bytes, in: range).text)
        case .enlist: self = .enlist(try ManagerStatus(wireBytes: bytes, in: range))
        case .consensus: self = .consensus(try ManagerStatus(wireBytes: bytes, in: range))
        case .requestCall:
            let record = try CallRecord(wireBytes: bytes, in: range)
            self = .requestCall(record.id, record.request)
        case .drain: self = .drain(try DrainRecord(wireBytes: bytes, in: range).task)
        case .confirm: self = .confirm(try DrainRecord(wireBytes: bytes, in: range).task)
        case nil: throw .kind(kind, offset: 4)
        }
    }

    package var frame: [UInt8] {
        switch self {
        case .askRoot: Frame.bytes(Kind.askRoot, EmptyRecord())
        case .join(let request): Frame.bytes(Kind.join, request)
        case .renew(let request): Frame.bytes(Kind.renew, BytesRecord(bytes: request))
        case .hello(let hello): Frame.bytes(Kind.hello, hello.fitted)
        case .describe(let description): Frame.bytes(Kind.describe, description.fitted)
        case .report(let number, let reports):
            Frame.bytes(Kind.report, ReportRecord(number: number, reports: reports))
        case .attach(let requests): Frame.bytes(Kind.attach, AttachRecord(requests: requests))
        case .drain(let task): Frame.bytes(Kind.drain, DrainRecord(task: task))
        case .confirm(let task): Frame.bytes(Kind.confirm, DrainRecord(task: task))
        case .beat: Frame.bytes(Kind.beat, EmptyRecord())
        case .leave: Frame.bytes(Kind.leave, EmptyRecord())
        case .openCall(let id): Frame.bytes(Kind.openCall, id)
        case .callFrame(let frame): Frame.bytes(Kind.callFrame, frame)
        case .endCall(let reason):
            Frame.bytes(Kind.endCall, TextRecord(text: reason.clipped(to: Reason.textBytesMax)))
        case .enlist(let status): Frame.bytes(Kind.enlist, status)
        case .consensus(let status): Frame.bytes(Kind.consensus, status)
        case .requestCall(let id, let request):
            Frame.bytes(Kind.requestCall, CallRecord(id, request))
        }
    }
}

struct ReportRecord: WireMessage {
    var number: UInt64 = 0
    var reports: [TaskStatusReport] = []

    static var empty: ReportRecord { ReportRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &number)
        coder.messages(2, &reports)
    }
}

extension TaskStatusReport: WireMessage {
    package static var empty: Self { Self(task: .none, status: TaskStatus()) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.message(2, &status)
    }
}

struct DrainRecord: WireMessage {
    var task = TaskID.none
    var isConfirmed = false

    static var empty: DrainRecord { DrainRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.flag(2, &isConfirmed)
    }
}

struct AttachRecord: WireMessage {
    var requests: [AttachmentRequest] = []

    static var empty: AttachRecord { AttachRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.messages(1, &requests) }
}

extension AttachmentRequest: WireMessage {
    package static var empty: Self { Self(task: .none, container: "", network: "") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.text(2, &container)
        coder.text(3, &network)
        coder.text(4, &address)
        coder.text(5, &project)
    }
}

extension JoinRequest: WireMessage {
    package static var empty: JoinRequest { JoinRequest() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.bytes(1, &request)
        coder.text(2, &token)
        coder.kind(3, &availability)
        coder.text(4, &family)
        coder.text(5, &encryptionProblem)
    }
}

extension Hello: WireMessage {
    package static var empty: Hello { Hello() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &address)
        coder.message(2, &description)
        coder.number(3, &level.number)
    }
}

extension CallID: WireMessage {
    package static var empty: CallID { CallID(high: 0, low: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var (high, low) = (high, low)
        coder.number(1, &high)
        coder.number(2, &low)
        self = CallID(high: high, low: low)
    }
}

extension CallFrame: WireMessage {
    package static var empty: CallFrame { CallFrame(.input, []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &stream)
        coder.bytes(2, &text)
    }
}

/// A message with the bytes of a certificate or of a request for one.
struct BytesRecord: WireMessage {
    var bytes: [UInt8] = []

    static var empty: BytesRecord { BytesRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.bytes(1, &bytes) }
}
