"""Work on this host that needs system calls which Node.js lacks."""
