//! Sends one message to a device, over a connection of its own.

use super::connection::{Connection, End};
use super::wire::{Opening, Packet, Wire};
use config::{Login, MqttVersion, Tls};

/// A broker that messages are sent to.
#[derive(Debug)]
pub struct Destination {
    pub address: String,
    pub version: MqttVersion,
    pub login: Option<Login>,
    pub tls: Option<Tls>,
}

impl Destination {
    /// Returns once the broker has taken the message, with quality of service 1. By MQTT 5 the broker drops it after
    /// `expiry_s`, and may say that nobody has subscribed, which is an error. The caller limits the time.
    pub async fn publish(
        &self,
        client_id: String,
        (topic, payload): (&str, &str),
        expiry_s: u32,
    ) -> Result<(), String> {
        self.send(client_id, (topic, payload), expiry_s).await.map_err(|end| end.to_string())
    }

    async fn send(
        &self,
        client_id: String,
        message: (&str, &str),
        expiry_s: u32,
    ) -> Result<(), End> {
        let opening = Opening {
            client_id,
            login: self.login.clone().map(|Login(user, password)| (user, password)),
            keep_alive_s: 30,
            session_expiry_s: 0,
            in_flight: 1,
            is_clean: true,
        };
        let wire = Wire::new(self.version, 0);
        let (mut connection, _) =
            Connection::open(&self.address, self.tls.as_ref(), wire, opening).await?;
        let packet = connection.wire.publish(message, expiry_s)?;
        connection.write(&packet).await?;
        let reason = loop {
            match connection.packet().await? {
                Packet::Published(reason) => break reason,
                Packet::Closed(why) => return Err(End::Closed(why)),
                _ => {}
            }
        };
        drop(connection.write(Wire::DISCONNECT).await);
        match reason {
            0 => Ok(()),
            0x10 => Err(End::NotTaken("nobody has subscribed to its topic".to_owned())),
            code => Err(End::NotTaken(format!("reason {code:#04x}"))),
        }
    }
}
