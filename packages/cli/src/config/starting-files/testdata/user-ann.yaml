# To let ann choose a password, run: lockstep user invite ann
identity:
  entities/ann: { aliases: { auth/userpass: ann } }
