/// The labels by which Compose finds a project's containers, networks and volumes.
package enum ComposeLabel {
    package static let project = "com.docker.compose.project"
    package static let service = "com.docker.compose.service"
    package static let number = "com.docker.compose.container-number"
    /// `True` for a container of `docker compose run`, and `False` for all others; no image passes it on.
    package static let oneOff = "com.docker.compose.oneoff"
    package static let hash = "com.docker.compose.config-hash"
    package static let folder = "com.docker.compose.project.working_dir"
    package static let files = "com.docker.compose.project.config_files"
    /// The keys in the Compose file.
    package static let network = "com.docker.compose.network"
    package static let volume = "com.docker.compose.volume"
}
