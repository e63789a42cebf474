/// The version in the command line and `GET status`.
package enum WaggleVersion {
    package static let text = "0.5.0"
}
