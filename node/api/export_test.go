package api

// ReadRoutes is readRoutes.
var ReadRoutes = readRoutes

// SetConnectionsMax replaces the limit that follows from the descriptors of the process.
func (s *Server) SetConnectionsMax(n int64) { s.front.ceiling.Store(n) }

// ListsInUse returns the part of http.lists_max that requests hold, and how many requests wait.
func (s *Server) ListsInUse() (bytes int64, waiting int) { return s.reads.Stats() }
