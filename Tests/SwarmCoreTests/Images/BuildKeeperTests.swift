import Base
import ModelSwarm
import Testing

@testable import SwarmCore

@Suite("The builds that a node keeps")
struct BuildKeeperTests {
    @Test("a node expects copies from a deploy until no service has a build")
    func expectsCopies() throws {
        let (build, now) = (try testBuild("a"), Moment.zero)
        var keeper = BuildKeeper()
        #expect(!keeper.expectsCopies)
        keeper.hold(build, at: now)
        #expect(keeper.expectsCopies)
        for (builds, expected) in [([], true), ([build], true), ([], false)] {
            _ = keeper.expired(among: [], ImageCourier.Survey(builds: builds), at: now)
            #expect(keeper.expectsCopies == expected)
        }
    }
}
