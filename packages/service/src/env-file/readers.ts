/** The programs for which an env file can be written. `shell` stands for bash, zsh, dash, systemd and Lockstep. */
export const envFileReaders = ['shell', 'docker-compose', 'python-dotenv', 'node-dotenv'] as const;
export type EnvFileReader = (typeof envFileReaders)[number];
