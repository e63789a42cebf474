#if compiler(<6.3)
@_exported public import Backports
#endif
