FROM box:1
