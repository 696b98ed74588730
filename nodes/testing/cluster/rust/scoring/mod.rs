mod everybody;
mod measured;
