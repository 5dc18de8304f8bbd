"""The addresses of the members and standbys."""
