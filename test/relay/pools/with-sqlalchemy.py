import os
import sys
import threading
import time

import sqlalchemy

url = os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+psycopg:")
engine = sqlalchemy.create_engine(url, pool_size=2, pool_recycle=int(sys.argv[1]) or -1)
insert = sqlalchemy.text("INSERT INTO visits VALUES (:pool) RETURNING session_user")


def work():
    while True:
        try:
            with engine.begin() as connection:
                account = connection.execute(insert, {"pool": "sqlalchemy"}).scalar()
            line = f"ok {account}"
        except sqlalchemy.exc.SQLAlchemyError as error:
            line = f"error {str(error).splitlines()[0]}"
        os.write(1, f"{line}\n".encode())
        time.sleep(0.2)


threading.Thread(target=work).start()
work()
