package import Base
import Raft
package import SwarmCore

extension DispatchMessage: FrameMessage {
    private enum Kind: UInt8 {
        case root = 65
        case joined = 66
        case renewed = 67
        case refused = 68
        case welcome = 69
        case assign = 70
        case reported = 71
        case beat = 72
        case answerCall = 73
        case enlisted = 74
        case renewCertificate = 75
        case leaving = 76
        case drained = 77
        case input = 78
    }

    package static func bytesMax(ofKind kind: UInt8) -> Int? {
        switch Kind(rawValue: kind) {
        case .reported, .beat, .enlisted, .renewCertificate, .drained: 1 << 10
        case .root, .joined, .renewed, .refused, .answerCall: 32 << 10
        case .welcome, .leaving, .input: 1 << 20
        case .assign: 256 << 20
        case nil: nil
        }
    }

    package init(kind: UInt8, _ bytes: [UInt8], in range: Range<Int>) throws(WireFault) {
        switch Kind(rawValue: kind) {
        case .root: self = .root(try BytesRecord(wireBytes: bytes, in: range).bytes)
        case .joined: self = .joined(try JoinGrant(wireBytes: bytes, in: range))
        case .renewed: self = .renewed(try BytesRecord(wireBytes: bytes, in: range).bytes)
        case .refused: self = .refused(try SessionRefusal(wireBytes: bytes, in: range))
        case .welcome: self = .welcome(try Welcome(wireBytes: bytes, in: range))
        case .assign:
            self = .assign(try AssignmentRecord(wireBytes: bytes, in: range).change(at: range))
        case .reported: self = .reported(try NumberedRecord(wireBytes: bytes, in: range).number)
        case .beat: self = .beat
        case .answerCall:
            let record = try CallRecord(wireBytes: bytes, in: range)
            self = .answerCall(record.id, record.request, to: record.caller)
        case .enlisted:
            let record = try EnlistedRecord(wireBytes: bytes, in: range)
            self = .enlisted(RaftID(record.raftID), record.consensus)
        case .renewCertificate: self = .renewCertificate
        case .leaving: self = .leaving(try LeavingTask(wireBytes: bytes, in: range))
        case .drained:
            let record = try DrainRecord(wireBytes: bytes, in: range)
            self = .drained(record.task, isConfirmed: record.isConfirmed)
        case .input: self = .input(try BytesRecord(wireBytes: bytes, in: range).bytes)
        case nil: throw .kind(kind, offset: 4)
        }
    }

    package var frame: [UInt8] {
        switch self {
        case .root(let root): Frame.bytes(Kind.root, BytesRecord(bytes: root))
        case .joined(let grant): Frame.bytes(Kind.joined, grant)
        case .renewed(let certificate):
            Frame.bytes(Kind.renewed, BytesRecord(bytes: certificate))
        case .refused(let refusal): Frame.bytes(Kind.refused, refusal)
        case .welcome(let welcome): Frame.bytes(Kind.welcome, welcome)
        case .assign(let change): Frame.bytes(Kind.assign, AssignmentRecord(change))
        case .reported(let number): Frame.bytes(Kind.reported, NumberedRecord(number: number))
        case .leaving(let task): Frame.bytes(Kind.leaving, task)
        case .drained(let task, let isConfirmed):
            Frame.bytes(Kind.drained, DrainRecord(task: task, isConfirmed: isConfirmed))
        case .input(let bytes): Frame.bytes(Kind.input, BytesRecord(bytes: bytes))
        case .beat: Frame.bytes(Kind.beat, EmptyRecord())
        case .answerCall(let id, let request, let manager):
            Frame.bytes(
                Kind.answerCall,
                CallRecord(id, request, caller: manager)
            )
        case .enlisted(let id, let consensus):
            Frame.bytes(Kind.enlisted, EnlistedRecord(raftID: id.raw, consensus: consensus))
        case .renewCertificate: Frame.bytes(Kind.renewCertificate, EmptyRecord())
        }
    }
}

struct NumberedRecord: WireMessage {
    var number: UInt64 = 0

    static var empty: NumberedRecord { NumberedRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.number(1, &number) }
}

struct EnlistedRecord: WireMessage {
    var raftID: UInt64 = 0
    var consensus = ClusterIdentity.empty

    static var empty: EnlistedRecord { EnlistedRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &raftID)
        coder.message(2, &consensus)
    }
}

extension JoinGrant: WireMessage {
    package static var empty: JoinGrant { JoinGrant(cluster: .none, node: .none, certificate: []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &cluster)
        coder.id(2, &node)
        coder.bytes(3, &certificate)
    }
}

extension SessionRefusal: WireMessage {
    package static var empty: SessionRefusal { SessionRefusal(.later, "") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &kind)
        coder.text(2, &reason)
        coder.text(3, &leader)
    }
}

extension Welcome: WireMessage {
    package static var empty: Welcome {
        var welcome = Welcome()
        welcome.period = .zero
        welcome.vxlanPort = 0
        return welcome
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.messages(1, &managers)
        coder.messages(2, &keys)
        coder.number(3, &keyClock)
        coder.duration(4, &period)
        coder.number(5, &vxlanPort)
        coder.blocks(6, &addressPools)
        coder.bytes(7, &root)
        coder.flag(8, &wantsRenewal)
        coder.number(9, &level.number)
        coder.texts(10, &volumes)
        coder.messages(11, &projectVolumes)
        coder.texts(12, &projects)
        coder.texts(13, &askedNames)
    }
}

extension ProjectVolume: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        coder.text(2, &project)
        coder.id(3, &node)
        coder.text(4, &hostname)
        coder.message(5, &mark)
        coder.text(6, &task)
        coder.flag(7, &isDeployed)
        coder.text(8, &container)
    }
}

extension Welcome.Manager: WireMessage {
    package static var empty: Self { Self(node: .none, address: "") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &node)
        coder.text(2, &address)
    }
}

extension LeavingTask: WireMessage {
    package static var empty: LeavingTask { LeavingTask(task: .none, attachments: []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.messages(2, &attachments)
    }
}
