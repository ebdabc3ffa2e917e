/** The output of `lockstep --help`. It fits a terminal of 80 columns and 24 lines. */
export const shortHelp = `Usage: lockstep COMMAND [options]
Use secrets:
  up         start a durable node on this machine
  login      log in to a cluster
  kv         read and write key/value secrets
  run        run a command with secrets in its environment
Deploy services:
  plan       show what apply would change
  apply      apply a file of services, teams and mounts
  service    list, check and roll back services
  host       invite, list and remove the machines that run services
  agent      deliver secrets and certificates on this machine
Control access:
  user       invite and remove people, or change your password
  access     show who can use a secret, or ask for temporary access
  contain    block a stolen host, token or person
Operate a cluster:
  config     write and check cluster files
  doctor     check for current and upcoming problems
  snapshot   back up and restore the cluster

lockstep COMMAND --help   shows a command's options and examples
lockstep help --all       lists all commands, including Vault's
`;
