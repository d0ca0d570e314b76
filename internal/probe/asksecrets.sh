# Compares the secrets, and reads nothing else.
# uses: secrets.sh

secret_states
