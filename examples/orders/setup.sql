-- Creates the database and roles of one environment. As a superuser, run: psql --set name=staging --file setup.sql
\set ON_ERROR_STOP on
\set owner :name '_owner'
\set app :name '_app'
\set lockstep :name '_lockstep'

CREATE ROLE :owner NOLOGIN;
CREATE ROLE :app NOLOGIN;
CREATE ROLE :lockstep LOGIN CREATEROLE PASSWORD 'change-me';
GRANT :owner, :app TO :lockstep WITH ADMIN OPTION;

CREATE DATABASE :name;
REVOKE CONNECT ON DATABASE :name FROM PUBLIC;
GRANT CONNECT ON DATABASE :name TO :owner, :app;

\connect :name
REVOKE CREATE ON SCHEMA public FROM PUBLIC;
GRANT CREATE ON SCHEMA public TO :owner;
-- The application can use each table that a migration creates later.
ALTER DEFAULT PRIVILEGES FOR ROLE :owner GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO :app;
ALTER DEFAULT PRIVILEGES FOR ROLE :owner GRANT USAGE ON SEQUENCES TO :app;
